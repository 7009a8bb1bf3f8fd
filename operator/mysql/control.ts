import { contains } from '../../common/gtid/set.ts';
import type { MemberAddress } from '../../common/mysql/members.ts';
import { promiserOf } from '../../common/mysql/promiser.ts';
import type { ProxyRoute } from '../../common/mysql/sync-proxy.ts';
import {
  EPOCH_CHANNEL,
  FENCED_HOST,
  lastCopyHost,
  promisedEpochHost,
  USERS,
} from '../../common/names.ts';
import { hasAppliedAll, type MemberStatus, type SyncProxy } from '../decide/observation.ts';
import { createEpochTable, moveEpochRow, writeEpochRow } from './epoch-row.ts';
import type { MemberLock } from './locks/member-lock.ts';
import { errnoOf, type Login, type OpenSession, type Row, type AdminSession } from './session.ts';
import { MAX_CRASHES, MAX_CRASHES_IN_FAILOVER, prepareStart } from './status/applier-crashes.ts';
import { askStatus, errantPromiserOf, GIVEN_UP, WROTE } from './status/status.ts';
import { RESTORE_STRICT_MODE, SUSPEND_STRICT_MODE } from './strict-mode.ts';

/**
 * Statement timeouts: QUICK_MS for setting variables, and SLOW_MS for statements that stop threads
 * or write to disk.
 */
const QUICK_MS = 2000;
const SLOW_MS = 5000;
/** The semisynchronous timeout, ten years: MySQL must never stop waiting for an acknowledgment. */
const TIMEOUT_MS = 315_360_000_000;
/** Timeout for mysqld to exit after RESTART or CLONE, ms. */
const ENDS_MS = 10_000;
/**
 * How many times fencing polls a replica's applier thread for progress. A large transaction shows
 * no progress. So if the applier ran before the fencing and still runs after the last poll, it is
 * assumed to be working.
 */
const APPLIER_POLLS = 20;

/**
 * Sets the flag that `MemberStatus.wroteSinceStart` reports. A member's binary logs are saved
 * outside the data directory when mysqld starts. While the flag is unset, the member has written
 * nothing since, so the saved logs are complete.
 * The flag is stored in a global variable, so that a restart clears it. The chosen trace level
 * produces no output.
 */
const RECORD_WRITES = `SET GLOBAL rpl_semi_sync_replica_trace_level = ${WROTE}`;

/**
 * The operator stores state in the settings of the unused `epoch` replication channel, with CHANGE
 * REPLICATION SOURCE. This clause keeps that statement from recreating the channel's empty relay
 * log, which cuts the time from 15 ms to 3 ms.
 */
const KEEP_RELAY_LOG = ', RELAY_LOG_POS = 4';

/** What the operator knows of a member's sync proxy. */
interface ObservedProxy {
  readonly routes: readonly ProxyRoute[];
  readonly state: SyncProxy;
  /** Polls the proxy now, and returns its state. */
  refresh(): Promise<SyncProxy>;
}

/** Options for {@link MemberControl}. */
export interface ControlOptions {
  readonly lock: MemberLock;
  readonly operator: Login;
  readonly open: OpenSession;
  readonly replicationPassword: string;
  /** The number of members in the cluster. */
  readonly members: number;
  readonly syncProxy?: ObservedProxy | undefined;
  /** An open session for the next {@link MemberControl.inOwnSession}. */
  readonly spare?: { session: AdminSession | undefined };
  /** Called before each statement. It throws to prevent the statement from being sent. */
  readonly guard?: () => void;
}

/**
 * Runs the statements that change a member. Every method is idempotent, and throws NotLeadingError,
 * DeadlineError or SessionError when it fails. Statements run in the session that holds the leader
 * election lock on the member. Only the epoch row and CLONE use a separate session.
 */
export class MemberControl {
  readonly name: string;
  readonly #options: ControlOptions;

  constructor(options: ControlOptions) {
    this.#options = options;
    this.name = options.lock.member.name;
  }

  get syncProxy(): ObservedProxy | undefined {
    return this.#options.syncProxy;
  }

  get address(): MemberAddress {
    return this.#options.lock.member;
  }

  /**
   * The replication account's password. It is public because CLONE also logs in with that account.
   */
  get replicationPassword(): string {
    return this.#options.replicationPassword;
  }

  /**
   * Returns a copy of this object that also calls `guard` before each statement. If `guard` throws,
   * the statement is not sent.
   */
  guardedBy(guard: () => void): MemberControl {
    const outer = this.#options.guard;
    return new MemberControl({
      ...this.#options,
      guard: () => {
        outer?.();
        guard();
      },
    });
  }

  /** Returns a copy of this object whose next {@link inOwnSession} needs no login. */
  withSpare(session: AdminSession | undefined): MemberControl {
    return new MemberControl({ ...this.#options, spare: { session } });
  }

  /** Returns a copy of this object that connects the member directly to any source. */
  withoutProxy(): MemberControl {
    return new MemberControl({ ...this.#options, syncProxy: undefined });
  }

  /**
   * Runs one statement in the session that holds this operator's leader election lock on the
   * member.
   */
  async run(
    sql: string,
    deadlineMs = QUICK_MS,
    values: readonly unknown[] = [],
  ): Promise<readonly Row[]> {
    return this.guardedLock().run(sql, deadlineMs, values);
  }

  /** The member's lock. Throws if the guard does. */
  guardedLock(): MemberLock {
    this.#options.guard?.();
    return this.#options.lock;
  }

  /** Runs a statement FOR CHANNEL `channel`, where '' is the default channel. */
  async replicate(sql: string, channel = '', values: readonly unknown[] = []): Promise<void> {
    await this.run(`${sql} FOR CHANNEL '${channel}'`, SLOW_MS, values);
  }

  /** Queries the member's current status. */
  async status(deadlineMs = QUICK_MS): Promise<MemberStatus> {
    const { members, syncProxy } = this.#options;
    return askStatus((sql) => this.run(sql, deadlineMs), members, syncProxy?.routes);
  }

  /** Stops the receiver thread. The relay log is kept, and the applier is not affected. */
  async stopReceiver(): Promise<void> {
    await this.replicate('STOP REPLICA IO_THREAD');
  }

  /** Starts the receiver thread with its existing source. */
  async startReceiver(): Promise<void> {
    await this.replicate('START REPLICA IO_THREAD');
  }

  /** Rotates the relay log, which syncs it. */
  async flushRelayLog(): Promise<void> {
    await this.replicate('FLUSH LOCAL RELAY LOGS');
  }

  /** Sets `MemberStatus.wroteSinceStart` and suspends strict mode. Call it before the applier starts. */
  async recordWrites(): Promise<void> {
    await this.run(`${RECORD_WRITES}, ${SUSPEND_STRICT_MODE}`);
  }

  /** Starts the applier thread, unless the member has never been a replica, or it keeps crashing. */
  async startApplier(status: MemberStatus, maxCrashes = MAX_CRASHES): Promise<void> {
    const { running, isCrashing, starts = 0 } = status.applier;
    if (status.receiver.host === '' || running || (isCrashing && starts >= maxCrashes)) return;
    await prepareStart(this, status);
    await this.replicate('START REPLICA SQL_THREAD');
  }

  /**
   * Durably detaches the member from its replication source, by stopping the receiver thread and
   * setting a dummy source host.
   * If the applier thread has stopped too, the host is left unchanged, because changing it would
   * delete the unapplied relay log. The member stays detached anyway, because mysqld never starts
   * the receiver by itself.
   */
  async fence(status: MemberStatus): Promise<void> {
    await this.stopReceiver();
    // An old primary has nothing to apply. Its workers would start one by one, each with a sync.
    const isIdle = hasAppliedAll(status) && !status.applier.isCrashing;
    if (status.receiver.host === FENCED_HOST && isIdle) return;
    await this.startApplier(status, MAX_CRASHES_IN_FAILOVER);
    const { host } = status.receiver;
    if (host === FENCED_HOST) return;
    if (host !== '' && !(await this.keepsApplying(status))) return;
    await this.replicate(`CHANGE REPLICATION SOURCE TO SOURCE_HOST = '${FENCED_HOST}'`);
  }

  /**
   * Whether the applier has applied everything or is making progress. Checking that the thread runs
   * is not enough: after a restart, a broken applier runs for a few milliseconds before it fails at
   * the same transaction again.
   */
  async keepsApplying(before: MemberStatus): Promise<boolean> {
    for (let polls = 0; polls < APPLIER_POLLS; polls += 1) {
      const now = await this.status();
      const goesOn = now.applier.running && !contains(before.executed, now.executed);
      if (goesOn || hasAppliedAll(now)) return true;
      if (!now.applier.running) return false;
    }
    return before.applier.running;
  }

  /**
   * Durably records an epoch (failover number) on the member. The member then takes no part in
   * another failover with that epoch or a lower one.
   * @param own the member's server_uuid. Storing the UUID makes the member count toward the quorum.
   * If undefined, the stored UUID is not changed.
   */
  async promise(epoch: number, own: string | undefined): Promise<void> {
    const user = own === undefined ? '' : `, SOURCE_USER = '${promiserOf(own)}'`;
    await this.writePromise(`SOURCE_HOST = '${promisedEpochHost(epoch)}'${user}`);
  }

  /**
   * Records an epoch as {@link promise} does, and also records that this member has the only copy
   * of the data.
   */
  async promiseAsLastCopy(epoch: number, own?: string): Promise<void> {
    const user = own === undefined ? '' : `, SOURCE_USER = '${promiserOf(own)}'`;
    await this.writePromise(`SOURCE_HOST = '${lastCopyHost(epoch)}'${user}`);
  }

  /**
   * Stores state in the settings of the `epoch` replication channel, which never runs. Such
   * settings are durable and not replicated.
   */
  async writePromise(settings: string): Promise<void> {
    const change = `CHANGE REPLICATION SOURCE TO ${settings}`;
    try {
      await this.replicate(`${change}${KEEP_RELAY_LOG}`, EPOCH_CHANNEL);
    } catch (error) {
      if (errnoOf(error) === undefined) throw error;
      await this.replicate(change, EPOCH_CHANNEL);
    }
  }

  /**
   * Durably marks the member for a re-seed (replacing its data with a clone of another member). A
   * marked member may lack acknowledged writes, so it does not count toward the failover quorum.
   */
  async giveUp(): Promise<void> {
    await this.writePromise(`SOURCE_USER = '${GIVEN_UP}'`);
  }

  /**
   * Durably marks the member as having errant transactions (ones that the primary never had), so
   * that the member is not elected. Does nothing if the member is already excluded from the
   * failover quorum, and so from elections.
   */
  async markErrant({ promise, serverUuid }: MemberStatus): Promise<void> {
    if (promise?.own) await this.writePromise(`SOURCE_USER = '${errantPromiserOf(serverUuid)}'`);
  }

  /**
   * Makes the member a semisynchronous source. The operator can then write, but clients cannot yet.
   */
  async becomeSource(acknowledgments: number, { row, hasOldTable }: MemberStatus): Promise<void> {
    await this.run(
      `${RECORD_WRITES}, ${RESTORE_STRICT_MODE}, GLOBAL read_only = ON, GLOBAL super_read_only = OFF`,
    );
    // Run the DDL before enabling semisynchronous replication. A CREATE DATABASE that waits for an
    // acknowledgment blocks all other sessions, even the status query.
    const run = (sql: string, deadlineMs?: number): Promise<readonly Row[]> =>
      this.run(sql, deadlineMs);
    if (row === undefined) await createEpochTable(run);
    else if (hasOldTable) await moveEpochRow(run);
    if (acknowledgments > 0) {
      await this.run(`SET GLOBAL rpl_semi_sync_source_wait_for_replica_count = ${acknowledgments},
        GLOBAL rpl_semi_sync_source_enabled = ON`);
    }
  }

  /**
   * Corrects the disk sync and semisynchronous replication settings that keep acknowledged writes
   * durable.
   * @throws Error listing any wrong settings that need a change to the option file and a restart
   */
  async fixSettings(role: 'primary' | 'replica', acknowledgments: number): Promise<void> {
    await this.run(`SET GLOBAL sync_binlog = 1, GLOBAL innodb_flush_log_at_trx_commit = 1,
      GLOBAL rpl_semi_sync_source_wait_no_replica = ON,
      GLOBAL rpl_semi_sync_source_wait_point = 'AFTER_SYNC',
      GLOBAL rpl_semi_sync_source_timeout = ${TIMEOUT_MS},
      GLOBAL rpl_semi_sync_source_wait_for_replica_count = ${Math.max(1, acknowledgments)},
      GLOBAL sync_relay_log = 1`);
    if (role === 'primary' && acknowledgments > 0) {
      await this.run('SET GLOBAL rpl_semi_sync_source_enabled = ON');
    }
    const { unsafe } = await this.status();
    if (unsafe.length === 0) return;
    throw new Error(
      `${this.name}: ${unsafe.join(', ')}: correct its MySQL option file and restart it`,
    );
  }

  /**
   * Writes the epoch row, which records this member's promotion, and waits for a replica's
   * acknowledgment. The acknowledgment proves that the replica also has all earlier commits.
   */
  async writeEpochRow(epoch: number): Promise<void> {
    await this.inOwnSession((session) => writeEpochRow(session, { member: this.name, epoch }));
  }

  /**
   * Runs a task in a new session. The operator's usual session holds the leader election lock, and
   * may be busy. The usual session must also never commit: if it were killed while waiting for a
   * replica's acknowledgment, MySQL would not release the lock.
   */
  async inOwnSession<T>(task: (session: AdminSession) => Promise<T>): Promise<T> {
    const { spare, guard } = this.#options;
    const opened = spare?.session;
    if (spare !== undefined) spare.session = undefined;
    const session = opened?.alive === true ? opened : await this.openSession();
    try {
      guard?.();
      return await task(session);
    } finally {
      session.end();
    }
  }

  /** Opens a session that holds no lock. The caller ends it. */
  openSession(): Promise<AdminSession> {
    const { open, operator } = this.#options;
    return open({ member: this.address, login: operator, via: 'admin', deadlineMs: QUICK_MS });
  }

  /** Lets clients read and write. */
  async openAsPrimary(): Promise<void> {
    await this.run('SET GLOBAL read_only = OFF, GLOBAL offline_mode = OFF');
  }

  /** Lets clients read. */
  async openAsReplica(): Promise<void> {
    await this.run('SET GLOBAL offline_mode = OFF');
  }

  /** Stops receiver and applier. */
  async stopReplica(): Promise<void> {
    await this.replicate('STOP REPLICA');
  }

  /**
   * Logs in once with the replication account, so that the replicas can connect quickly if this
   * member is promoted. An account's first login after mysqld starts is slower than later logins.
   * Never throws.
   */
  async warmReplicationLogin(): Promise<void> {
    const login = { user: USERS.replication, password: this.#options.replicationPassword };
    const session = await this.#options
      .open({
        member: this.address,
        login,
        via: 'clients',
        deadlineMs: QUICK_MS,
      })
      .catch(() => undefined);
    session?.end();
  }

  /** Sends RESTART, and waits until mysqld has exited. Its supervisor starts it again. */
  async restart(): Promise<void> {
    await this.run('RESTART', QUICK_MS);
    await this.gone();
  }

  /** Waits until mysqld has exited, as it does after RESTART and CLONE. */
  async gone(): Promise<void> {
    await this.#options.lock.gone(ENDS_MS);
  }
}
