import { gatewayIndexes } from '../gateway.ts';
import type { ProcessSpec } from '../supervisor/spec.ts';
import { virtualIpSpecs } from '../virtual-ip/specs.ts';
import { readSecrets } from './data-directory.ts';
import { exportersFrom, numbered, pathsIn, readersFrom } from './layout.ts';
import type { StackDependencies } from './specs/dependencies.ts';
import { exporterSpec } from './specs/exporter.ts';
import { mysqlSpec } from './specs/mysql.ts';
import { nginxSpec } from './specs/nginx.ts';
import { backupSpec, gatewaySpec, operatorSpec, syncProxySpec, webSpec } from './specs/programs.ts';
import { readerSpec } from './specs/reader.ts';
import { endpointsOf, redisSpec, sentinelSpec } from './specs/redis.ts';

/**
 * Wraps a process definition so that each start and stop rereads the passwords, which may be
 * rotated while the stack runs.
 */
function withPasswordsOfNow(
  parts: StackDependencies,
  make: (parts: StackDependencies) => ProcessSpec,
): ProcessSpec {
  const now = (): ProcessSpec =>
    make({ ...parts, secrets: readSecrets(pathsIn(parts.dataDir).secrets) });
  const { askToStop, health, ...spec } = make(parts);
  return {
    ...spec,
    launch: (...args) => now().launch(...args),
    ...(askToStop !== undefined && { askToStop: async (pid) => now().askToStop?.(pid) }),
    ...(health && {
      health: {
        ...health,
        // This also fails if the whole data directory is deleted, which must not be recreated.
        ...(health.restoreFiles && {
          restoreFiles: (...args) => now().health?.restoreFiles?.(...args),
        }),
      },
    }),
    ...(spec.beforeRestart !== undefined && { beforeRestart: async () => now().beforeRestart?.() }),
  };
}

/** Every process of the stack. */
export function stackSpecs(parts: StackDependencies): readonly ProcessSpec[] {
  const { config } = parts;
  const each = <T>(items: readonly T[], make: (now: StackDependencies, item: T) => ProcessSpec) =>
    items.map((item) => (now: StackDependencies) => make(now, item));
  const indexes = (kind: 'mysql' | 'web' | 'nginx'): readonly number[] =>
    numbered(kind, config.counts).map(({ index }) => index);
  const all: readonly ((now: StackDependencies) => ProcessSpec)[] = [
    ...each(indexes('mysql'), mysqlSpec),
    ...each(numbered('mysql'), syncProxySpec),
    ...each(exportersFrom(config.basePort, config.settings), exporterSpec),
    operatorSpec,
    ...(config.settings.backup.enabled ? [backupSpec] : []),
    ...each(gatewayIndexes(config.settings), gatewaySpec),
    ...each(readersFrom(config.basePort, config.settings.readers.replicas), readerSpec),
    ...each(endpointsOf('redis', config), redisSpec),
    ...each(endpointsOf('sentinel', config), sentinelSpec),
    ...each(indexes('web'), webSpec),
    ...(parts.network === undefined
      ? each(indexes('nginx'), nginxSpec)
      : virtualIpSpecs(parts, parts.network)),
  ];
  return all.map((make) => withPasswordsOfNow(parts, make));
}
