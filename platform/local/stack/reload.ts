import { changedPaths } from '../../../common/config/describe.ts';
import { ConfigError, type Variables } from '../../../common/config/environment.ts';
import { fieldAt } from '../../../common/config/fields.ts';
import { backupMode } from '../../../common/config/sections/backup.ts';
import { validateOptions } from '../../../common/servers/mysql/options.ts';
import { movingNotes, usesBuiltIn } from '../backup/last-repository.ts';
import { retentionNotes } from '../backup/retention-notice.ts';
import { refuseRepositoryOnStaging } from '../backup/staging.ts';
import { prepareEdge } from '../edge.ts';
import { checkOwnCertificate, prepareGatewayTls } from '../gateway/tls.ts';
import { checkNameCase } from '../mysql/name-case.ts';
import { findExporter, findRestic } from '../programs/programs.ts';
import { mysqlOf } from '../upgrade/record.ts';
import { loadLocalConfig, type LocalConfig } from './config.ts';
import { backupPassword } from './data-directory.ts';
import { pathsIn } from './layout.ts';
import { overrideWarnings } from './overrides.ts';
import { withScaledCounts } from './scaled-counts.ts';
import type { StackDependencies } from './specs/dependencies.ts';

/**
 * The settings file, `--set` options and environment of a `holdfast reload` command. They override
 * those that the stack was started with.
 */
export interface ReloadRequest {
  readonly settings?: string | undefined;
  readonly set: readonly string[];
  /** The settings variables from the environment of the reload command. */
  readonly env: Variables;
}

/** One line of the supervisor's streamed response. The last line has `done` or `error`. */
export type ReloadReport =
  | { readonly step: string }
  | { readonly warning: string }
  | { readonly done: string }
  | { readonly error: string; readonly code: string; readonly problems?: readonly string[] };

/**
 * Returns the password of the configured backup repository. If there is none yet, generates and stores one.
 * @param warn prints one line of the notices on a new password, repository or retention. They are
 * split into short lines, because the terminal truncates long ones.
 * @returns undefined if no configured repository is in use
 * @throws ConfigError if the stack must not use it
 */
export function prepareBackups(
  dataDir: string,
  config: LocalConfig,
  warn: (line: string) => void,
): string | undefined {
  refuseRepositoryOnStaging(dataDir, config);
  if (config.shard === undefined) for (const line of movingNotes(dataDir, config)) warn(line);
  for (const line of retentionNotes(dataDir, config)) warn(line);
  if (backupMode(config.settings) !== 'configured') return undefined;
  const { secrets: path } = pathsIn(dataDir);
  const { password, isNew } = backupPassword(path, config.backupPassword);
  // A restored stack may have a password that nobody has been told about.
  if (isNew || (usesBuiltIn(dataDir) && config.backupPassword === undefined)) {
    warn('STORE THE BACKUP PASSWORD IN A SECOND PLACE.');
    warn('Restores need this password. It is the "backup" entry in');
    warn(path);
  }
  return password;
}

/**
 * Validates `mysql.config` with mysqld. During a MySQL upgrade, both the old and the new mysqld
 * must accept it.
 * @throws ConfigError
 */
export async function validateForMembers(
  parts: Pick<StackDependencies, 'programs' | 'upgrade'>,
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
  parts: StackDependencies,
  request: ReloadRequest,
  send: (report: ReloadReport) => void,
): Promise<StackDependencies> {
  const { sources, linkPort } = parts.config;
  const loaded = loadLocalConfig({
    ...sources,
    settings: request.settings ?? sources.settings,
    set: [...(sources.set ?? []), ...request.set],
    env: { ...(sources.env ?? process.env), ...request.env },
  });
  // Keeps the running `linkPort`, because it may come from `start --links` instead of the settings.
  const config = withScaledCounts({ ...loaded, linkPort }, parts.dataDir);
  for (const warning of [...config.warnings, ...overrideWarnings(loaded, request.set)])
    send({ warning });
  if (config.ignoredFile !== undefined && parts.config.file !== undefined)
    throw new ConfigError([
      `${config.ignoredFile} no longer applies to the local stack, so a reload would revert all of its settings: add "local" to its platforms, or stop and start the stack`,
    ]);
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
  if (backupMode(config.settings) === 'configured') await findRestic();
  if (config.settings.monitoring.mysqlExporter) await findExporter();
  checkOwnCertificate(config.settings);
  await prepareGatewayTls(parts.dataDir, config.settings);
  if (!config.settings.databaseOnly)
    await prepareEdge(parts.dataDir, config.settings, parts.config.settings);
  if (changed.length > 0) send({ step: `changed: ${changed.join(', ')}` });
  return {
    ...parts,
    config,
    backupPassword: prepareBackups(parts.dataDir, config, (warning) => send({ warning })),
  };
}
