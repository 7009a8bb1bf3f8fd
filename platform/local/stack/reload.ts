import { CACHE_DIR } from '../../../common/paths.ts';
import { changedPaths } from '../../../config/describe.ts';
import { ConfigError, type Variables } from '../../../config/environment.ts';
import { fieldAt } from '../../../config/fields.ts';
import { validateOptions } from '../../../servers/mysql/options.ts';
import { prepareEdge } from '../edge.ts';
import { prepareGatewayTls } from '../gateway/tls.ts';
import { checkNameCase } from '../mysql/name-case.ts';
import { findRestic } from '../programs/programs.ts';
import { mysqlOf } from '../upgrade/record.ts';
import { loadLocalConfig, type LocalConfig } from './config.ts';
import { backupPassword } from './data-directory.ts';
import { pathsIn } from './layout.ts';
import { withScaledCounts } from './scaled-counts.ts';
import type { StackParts } from './specs/parts.ts';

/** What `holdfast reload` adds to the sources that the stack was started with. */
export interface ReloadRequest {
  readonly settings?: string | undefined;
  readonly set: readonly string[];
  /** The settings in its own environment. */
  readonly env: Variables;
}

/** A line of the response to a change. The last one has `done` or `error`. */
export type ReloadReport =
  | { readonly step: string }
  | { readonly warning: string }
  | { readonly done: string }
  | { readonly error: string; readonly code: string; readonly problems?: readonly string[] };

/**
 * The password of the backups. A new one is generated and stored.
 * @param warn told where a new one is, in short lines, since a terminal cuts long ones
 * @returns undefined without backups
 */
export function prepareBackups(
  dataDir: string,
  config: LocalConfig,
  warn: (line: string) => void,
): string | undefined {
  if (config.backupRepository === undefined) return undefined;
  const { secrets: path } = pathsIn(dataDir);
  const { password, isNew } = backupPassword(path, config.backupPassword);
  if (isNew) {
    warn('STORE THE BACKUP PASSWORD IN A SECOND PLACE.');
    warn('Restores need this password. It is the "backup" entry in');
    warn(path);
  }
  return password;
}

/** Lets MySQL check `mysql.config`: during an upgrade, both series. @throws ConfigError */
export async function validateForMembers(
  parts: Pick<StackParts, 'programs' | 'upgrade'>,
  { settings }: LocalConfig,
): Promise<void> {
  await validateOptions(mysqlOf(parts).mysqld, settings.mysql.config);
  if (parts.upgrade?.isFinished === false)
    await validateOptions(parts.upgrade.to.mysqld, settings.mysql.config);
}

/**
 * Reads the configuration of a running stack again, and validates it. No process is changed.
 * @throws ConfigError
 */
export async function reloadedParts(
  parts: StackParts,
  request: ReloadRequest,
  tell: (report: ReloadReport) => void,
): Promise<StackParts> {
  const { sources, linkPort } = parts.config;
  const loaded = loadLocalConfig({
    ...sources,
    settings: request.settings ?? sources.settings,
    set: [...(sources.set ?? []), ...request.set],
    env: { ...(sources.env ?? process.env), ...request.env },
  });
  // `start --links` sets it too.
  const config = withScaledCounts({ ...loaded, linkPort }, parts.dataDir);
  for (const warning of config.warnings) tell({ warning });
  const changed = changedPaths(parts.config, config);
  const fixed = changed.filter((path) => fieldAt(path)?.node.needsRestart === true);
  if (fixed.length > 0)
    throw new ConfigError(
      fixed.map(
        (path) =>
          `${path} cannot change while the stack runs: undo the change, or stop and start the stack`,
      ),
    );
  checkNameCase({ ...parts, config });
  await validateForMembers(parts, config);
  if (config.backupRepository !== undefined)
    await findRestic({ cacheDir: CACHE_DIR, report: () => {} });
  prepareGatewayTls(parts.dataDir, config.settings);
  if (!config.settings.databaseOnly)
    await prepareEdge(parts.dataDir, config.settings, parts.config.settings);
  if (changed.length > 0) tell({ step: `changed: ${changed.join(', ')}` });
  return {
    ...parts,
    config,
    backupPassword: prepareBackups(parts.dataDir, config, (warning) => tell({ warning })),
  };
}
