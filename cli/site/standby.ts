import { Problem } from '../../common/errors/problem.ts';
import type { Where } from '../../common/terminal/command.ts';
import { platformAt, stackAt } from '../operations/running-stack.ts';

async function isStandby(where: Where): Promise<boolean> {
  if (!(await platformAt(where).hasOtherSite())) return false;
  const { operator } = await (await stackAt(where)).status();
  return operator?.site?.role === 'standby';
}

/** @throws Problem on a standby site. The command itself reports an installation that is not there */
export async function refuseOnStandby(command: string, where: Where): Promise<void> {
  if (await isStandby(where).catch(() => false))
    throw new Problem(`This site is a standby. Run holdfast ${command} on the writable site.`, {
      code: 'NO_PRIMARY',
    });
}
