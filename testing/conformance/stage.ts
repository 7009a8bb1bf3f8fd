import type { MemberAddress } from '../../common/mysql/members.ts';
import type { Context } from '../../operator/act/context.ts';
import type { Login, OpenSession, AdminSession } from '../../operator/mysql/session.ts';
import type { RawStatus } from '../../operator/mysql/status/raw-status.ts';
import { NO_NOTICE, type Platform } from '../../operator/ports.ts';

/** Three members, real or simulated, that are controlled through the operator's own code. */
export interface Stage {
  readonly context: Context;
  readonly open: OpenSession;
  /** The account that clients use for writes. */
  readonly serviceLogin: Login;
  /** The statement for one write. Its only parameter is the key. */
  readonly writeStatement: string;
  /** Kills a member with SIGKILL. Its supervisor restarts it. */
  readonly kill: (member: number) => Promise<void>;
  readonly freeze: (member: number) => Promise<void>;
  readonly thaw: (member: number) => Promise<void>;
  /** Purges the binary logs of all transactions that a member has committed. */
  readonly purge: (member: number) => Promise<void>;
  /** Kills a member with SIGKILL, and deletes its data directory. */
  readonly wipe: (member: number) => Promise<void>;
  /** Inserts rows with these keys on this member alone: they are not written to its binlog. */
  readonly occupy: (member: number, keys: readonly string[]) => Promise<void>;
  /** Runs the status query on a member. Resolves to undefined if the member does not respond. */
  readonly status: (member: number) => Promise<RawStatus | undefined>;
  /** The sessions whose write timed out. They stay open until the sequence ends. */
  readonly waiting: AdminSession[];
}

/** A stub platform that provides only the member addresses. */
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
