import { newSecret } from '../../../../common/security/secrets.ts';
import {
  EXPORTER_PASSWORD_VARIABLE,
  exporterOptions,
} from '../../../../common/servers/mysql/exporter.ts';
import { argvOf } from '../../../../common/system/run.ts';
import { findExporter } from '../../programs/programs.ts';
import type { ProcessSpec } from '../../supervisor/spec.ts';
import { pathsIn, portsFrom, type LocalExporter } from '../layout.ts';
import type { StackDependencies } from './dependencies.ts';

/**
 * The password of the exporters' account. It needs no storage, because this process starts both the
 * members, which create the account, and the exporters.
 */
export const MONITOR_PASSWORD: string = newSecret();

export function exporterSpec(
  { dataDir, config }: StackDependencies,
  { name, index, host, port }: LocalExporter,
): ProcessSpec {
  const options = exporterOptions(portsFrom(config.basePort).mysql(index), `${host}:${port}`);
  return {
    name,
    kind: 'exporter',
    cwd: dataDir,
    port,
    logFile: pathsIn(dataDir).log(name),
    launch: async () => {
      const exporter = await findExporter();
      const env = { ...exporter.env, [EXPORTER_PASSWORD_VARIABLE]: MONITOR_PASSWORD };
      return { argv: argvOf(exporter, options), env };
    },
    stopTimeoutMs: 2000,
    ready: { host, port },
    alive: { host, port, path: '/', silentMs: 30_000, busyMs: 60_000, everyMs: 10_000 },
  };
}
