import { isSettingVariable } from '../../../common/config/variables.ts';
import { EXIT, print } from '../../../common/terminal/command.ts';
import type { ReloadRequest } from '../stack/reload.ts';
import { tellSupervisor } from './control.ts';

interface ReloadOptions extends Omit<ReloadRequest, 'env'> {
  readonly data: string;
}

/** `holdfast reload`: makes a running stack apply the current settings. */
export async function reload({ data, settings, set }: ReloadOptions): Promise<number> {
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => isSettingVariable(name)),
  );
  print(
    await tellSupervisor(data, 'reload', { settings, set, env } satisfies ReloadRequest, print),
  );
  return EXIT.ok;
}
