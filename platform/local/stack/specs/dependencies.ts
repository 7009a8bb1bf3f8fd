import type { MysqlPrograms } from '../../../../common/servers/programs/installed.ts';
import type { Programs } from '../../programs/programs.ts';
import type { Patience } from '../../supervisor/spec.ts';
import type { UpgradeRecord } from '../../upgrade/record.ts';
import type { VirtualNetwork } from '../../virtual-ip/network.ts';
import type { LocalConfig } from '../config.ts';
import { type Secrets } from '../data-directory.ts';

/** The default timeouts after which a process that serves HTTP is considered hung. */
export const PATIENCE: Patience = { silentMs: 2000, busyMs: 10_000 };

export interface StackDependencies {
  /** The absolute path of the stack's data directory. */
  readonly dataDir: string;
  readonly config: LocalConfig;
  readonly secrets: Secrets;
  /** The server binaries. With `databaseOnly`, only MySQL's are present. */
  readonly programs: Programs | MysqlPrograms;
  /**
   * Set by `holdfast upgrade-mysql`. It selects each member's MySQL binaries, overriding
   * `programs`.
   */
  readonly upgrade?: UpgradeRecord | undefined;
  /** The virtual IP's private network, or undefined if the virtual IP is off. */
  readonly network?: VirtualNetwork | undefined;
  /** The number of shards that the web processes are configured with. Default: 1. */
  readonly shards?: number;
  /** The password of the configured backup repository, if one is in use. */
  readonly backupPassword: string | undefined;
}

/** Returns the server binaries, including Redis and nginx. Throws for a database-only stack. */
export function apiPrograms({ programs }: StackDependencies): Programs {
  if ('nginx' in programs) return programs;
  throw new Error('A database-only stack has neither Redis nor nginx.');
}
