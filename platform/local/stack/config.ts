import { homedir } from 'node:os';
import { resolve } from 'node:path';
import { ConfigError } from '../../../common/config/environment.ts';
import { loadSettings, type Loaded, type Sources } from '../../../common/config/load.ts';
import { countsOf, type Counts } from '../../../common/config/sections/counts.ts';
import { printWarnings } from '../../../common/config/warnings.ts';
import type { CacheLayer } from '../../../common/names.ts';
import { pathFrom } from '../../../common/terminal/command.ts';
import {
  leftBackupWarnings,
  literalBackupDirectory,
} from '../../../common/upgrades/backup-directory.ts';

export { PORT_SPAN } from '../../../common/config/schema.ts';

/**
 * The environment variable with the base port of the TCP proxies through which drills simulate
 * network faults.
 */
export const LINK_SETTING = 'HOLDFAST_LINK_PORT';

/** The ports and the Redis topology of a local stack. */
export interface Topology {
  readonly httpPort: number;
  readonly basePort: number;
  readonly cacheLayer: CacheLayer;
  /**
   * The base port of the TCP proxies between processes (links/addresses.ts), or undefined without
   * them.
   */
  readonly linkPort?: number | undefined;
}

/** The configuration of a local stack. */
export interface LocalConfig extends Topology, Loaded {
  /**
   * The number of processes in each tier, including overrides by `holdfast scale`. With
   * `databaseOnly`, there are only readers.
   */
  readonly counts: Counts;
  /** The number of processes in each tier according to the settings, ignoring `holdfast scale`. */
  readonly configuredCounts: Counts;
  /** The sources of this configuration, which a reload reads again. */
  readonly sources: Sources;
  /** `backup.repository` as an absolute path or a URL. Undefined if it is empty. */
  readonly backupRepository: string | undefined;
  /** If undefined, the password in the data directory's secrets.json is used. */
  readonly backupPassword: string | undefined;
  /** Set for an additional shard: its number, and the settings of shard 0, which has the gateways. */
  readonly shard?: { readonly number: number; readonly installation: Loaded['settings'] };
}

export const NO_API: Counts = { web: 0, edge: 0, redis: 0, sentinel: 0, reader: 0 };

/**
 * Matches a leading home directory. We expand it ourselves, because no shell does so in a settings
 * file.
 */
const HOME = /^(?:~|\$HOME|\$\{HOME\})(?=\/|$)/;

/** Matches a path that starts with a quote, an unexpanded variable or a Windows drive letter. */
const UNRESOLVED = /^["'`“”„‘’$%]|^[A-Z]:\\/;

/**
 * Resolves the path of a backup directory.
 * @throws ConfigError if it starts with a quote, an unexpanded variable or a drive letter, which
 * would create an oddly named directory
 */
function directoryAt(written: string): string {
  if (!UNRESOLVED.test(written)) return pathFrom(written);
  const literal = literalBackupDirectory(written);
  if (literal !== undefined) return literal;
  throw new ConfigError([
    `backup.repository: ${JSON.stringify(written)} is not a usable path: it starts with a quote, a variable or a drive letter. Write the full path, such as /mnt/backups`,
  ]);
}

function repositoryAt(written: string, warnings: string[]): string | undefined {
  if (written === '') return undefined;
  if (/^[a-z0-9]+:/.test(written)) return written;
  if (!HOME.test(written)) return directoryAt(written);
  const expanded = resolve(written.replace(HOME, homedir));
  warnings.push(...leftBackupWarnings(written, expanded));
  return expanded;
}

/**
 * Loads the configuration of the local stack, without printing anything.
 * @throws ConfigError that names every invalid setting
 */
export function loadLocalConfig(sources: Sources = {}): LocalConfig {
  const loaded = loadSettings('local', sources);
  const { local, redis, backup } = loaded.settings;
  const warnings = [...loaded.warnings];
  const all = countsOf(loaded.settings);
  const counts = loaded.settings.databaseOnly ? { ...NO_API, reader: all.reader } : all;
  return {
    ...loaded,
    sources,
    warnings,
    httpPort: local.port,
    basePort: local.basePort,
    cacheLayer: redis.layer,
    counts,
    configuredCounts: counts,
    linkPort: local.linkPort === 0 ? undefined : local.linkPort,
    backupRepository: repositoryAt(backup.repository, warnings),
    backupPassword: backup.password === '' ? undefined : backup.password,
  };
}

/** Like {@link loadLocalConfig}, and prints the warnings on standard error. */
export function localConfig(sources: Sources = {}): LocalConfig {
  const config = loadLocalConfig(sources);
  printWarnings(config.warnings);
  return config;
}
