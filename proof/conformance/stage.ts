import type { MemberAddress } from '../../common/mysql/members.ts';
import type { Context } from '../../operator/act/context.ts';
import type { RawStatus } from '../../operator/mysql/raw-status.ts';
import type { Login, OpenSession, AdminSession } from '../../operator/mysql/session.ts';
import { NO_NOTICE, type Platform } from '../../operator/ports.ts';

/** Three members, real or simulated, with the operator's own code to command them. */
export interface Stage {
  readonly context: Context;
  readonly open: OpenSession;
  /** With this clients write. */
  readonly serviceLogin: Login;
  /** How one write is said there; its values are the key. */
  readonly writeStatement: string;
  /** kill -9; it is started again by whatever supervises it. */
  readonly kill: (member: number) => Promise<void>;
  readonly freeze: (member: number) => Promise<void>;
  readonly thaw: (member: number) => Promise<void>;
  /** Removes the binlogs of all that it has committed. */
  readonly purge: (member: number) => Promise<void>;
  /** kill -9, and its data directory is lost. */
  readonly wipe: (member: number) => Promise<void>;
  /** Inserts rows with these keys on this member alone: they are not written to its binlog. */
  readonly occupy: (member: number, keys: readonly string[]) => Promise<void>;
  /** What the status statement shows; undefined while it does not answer. */
  readonly status: (member: number) => Promise<RawStatus | undefined>;
  /** Sessions whose write was not answered: they stay until the end. */
  readonly waiting: AdminSession[];
}

/** A platform that only knows the members. */
export const platformOf = (members: readonly MemberAddress[]): Platform => ({
  members,
  initialized: () => true,
  markInitialized: () => Promise.resolve(),
  paused: () => false,
  recordPause: () => Promise.resolve(),
  mayTakeLocks: () => Promise.resolve(false),
  yields: () => false,
  notice: () => NO_NOTICE,
});
