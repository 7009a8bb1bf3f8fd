import { contains } from '../../common/gtid/set.ts';
import type { MemberAddress } from '../../common/mysql/members.ts';
import {
  EPOCH_CHANNEL,
  FENCED_HOST,
  lastCopyHost,
  promisedEpochHost,
  USERS,
} from '../../common/names.ts';
import { hasAppliedAll, type MemberStatus } from '../decide/observation.ts';
import { recordGuarantor } from './durability.ts';
import { createEpochTable, moveEpochRow, writeEpochRow } from './epoch-row.ts';
import type { MemberLock } from './member-lock.ts';
import {
  errnoOf,
  replicationTls,
  type Login,
  type OpenSession,
  type Row,
  type AdminSession,
} from './session.ts';
import { askStatus, errantPromiserOf, GIVEN_UP, promiserOf, WROTE } from './status.ts';

/**
 * How long a statement may take, ms: one that only sets variables, and one that stops
 * threads or writes to disk.
 */
const QUICK_MS = 2000;
const SLOW_MS = 5000;
/** Ten years, ms: MySQL must never stop waiting for an acknowledgment. */
const TIMEOUT_MS = 315_360_000_000;
/** How long mysqld may take to end by itself, ms. */
const ENDS_MS = 10_000;
/**
 * Looks at an applier that finishes no transaction, before it is taken as it is: it may be in
 * the middle of a large one.
 */
const APPLIER_LOOKS = 20;
/** A receiver connects again after so long, and expects a heartbeat so often, s. */
const RETRY_S = 1;
const HEARTBEAT_S = 0.5;

/**
 * Records that the member may write from now on. While that is not recorded, all its transactions
 * are in binlogs that were there when mysqld started, and those are kept elsewhere as well. A
 * variable that traces nothing serves for it: a restart resets it.
 */
const RECORD_WRITES = `SET GLOBAL rpl_semi_sync_replica_trace_level = ${WROTE}`;

/** Keeps the empty relay log of the epoch's channel. A new one would take 15 ms instead of 3. */
const KEEP_RELAY_LOG = ', RELAY_LOG_POS = 4';

/** What {@link MemberControl} needs. */
export interface ControlOptions {
  readonly lock: MemberLock;
  readonly operator: Login;
  readonly open: OpenSession;
  readonly replicationPassword: string;
  /** N. */
  readonly members: number;
  /** Called before each statement. It throws once nothing more may be sent. */
  readonly guard?: () => void;
}

/**
 * The statements that change a member. Each method may be repeated. They run in the session that
 * holds the member's lock; only the epoch row is written in a session of its own.
 * Each method throws NotLeadingError, DeadlineError or SessionError when it fails.
 */
export class MemberControl {
  readonly name: string;
  readonly #options: ControlOptions;

  constructor(options: ControlOptions) {
    this.#options = options;
    this.name = options.lock.member.name;
  }

  get address(): MemberAddress {
    return this.#options.lock.member;
  }

  /** Needed for CLONE as well. */
  get replicationPassword(): string {
    return this.#options.replicationPassword;
  }

  /** The same, but nothing more is sent once the guard throws. */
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

  /** Runs one statement in the lock's session. */
  async run(
    sql: string,
    deadlineMs = QUICK_MS,
    values: readonly unknown[] = [],
  ): Promise<readonly Row[]> {
    this.#options.guard?.();
    return this.#options.lock.run(sql, deadlineMs, values);
  }

  /** Runs a statement about a replication channel: '' is the main one. */
  async #replicate(sql: string, channel = '', values: readonly unknown[] = []): Promise<void> {
    await this.run(`${sql} FOR CHANNEL '${channel}'`, SLOW_MS, values);
  }

  /** Its status now. */
  async status(deadlineMs = QUICK_MS): Promise<MemberStatus> {
    return askStatus((sql) => this.run(sql, deadlineMs), this.#options.members);
  }

  /** Stops receiving. What was received stays, and is applied. */
  async stopReceiver(): Promise<void> {
    await this.#replicate('STOP REPLICA IO_THREAD');
  }

  /** Receives again from the source that it had. */
  async startReceiver(): Promise<void> {
    await this.#replicate('START REPLICA IO_THREAD');
  }

  /** Applies what was received, if it ever was a replica. */
  async startApplier({ receiver, applier }: MemberStatus): Promise<void> {
    if (receiver.host === '' || applier.running) return;
    await this.run(RECORD_WRITES);
    await this.#replicate('START REPLICA SQL_THREAD');
  }

  /**
   * Lets it follow nobody any more, even after a restart. Its source is changed only while the
   * applier keeps running: else MySQL would delete what was received and not applied. Where it
   * does not, the stopped receiver must do, since mysqld starts no receiver by itself.
   */
  async fence(status: MemberStatus): Promise<void> {
    await this.stopReceiver();
    await this.startApplier(status);
    const { host } = status.receiver;
    if (host === FENCED_HOST) return;
    if (host !== '' && !(await this.#keepsApplying(status))) return;
    await this.#replicate(`CHANGE REPLICATION SOURCE TO SOURCE_HOST = '${FENCED_HOST}'`);
  }

  /**
   * Whether all is applied, or the applier makes progress. One that was just started seems to run
   * for some milliseconds, before it fails at the same transaction again.
   */
  async #keepsApplying(before: MemberStatus): Promise<boolean> {
    for (let looks = 0; looks < APPLIER_LOOKS; looks += 1) {
      const now = await this.status();
      const goesOn = now.applier.running && !contains(before.executed, now.executed);
      if (goesOn || hasAppliedAll(now)) return true;
      if (!now.applier.running) return false;
    }
    return before.applier.running;
  }

  /**
   * Promises an epoch durably.
   * @param own its server_uuid, if it counts from now on; undefined changes nothing about that
   */
  async promise(epoch: number, own: string | undefined): Promise<void> {
    const user = own === undefined ? '' : `, SOURCE_USER = '${promiserOf(own)}'`;
    await this.writePromise(`SOURCE_HOST = '${promisedEpochHost(epoch)}'${user}`);
  }

  /** As {@link promise}, and records that no other member has data. */
  async promiseAsLastCopy(epoch: number, own?: string): Promise<void> {
    const user = own === undefined ? '' : `, SOURCE_USER = '${promiserOf(own)}'`;
    await this.writePromise(`SOURCE_HOST = '${lastCopyHost(epoch)}'${user}`);
  }

  /** Changes settings of the epoch channel. */
  async writePromise(settings: string): Promise<void> {
    const change = `CHANGE REPLICATION SOURCE TO ${settings}`;
    try {
      await this.#replicate(`${change}${KEEP_RELAY_LOG}`, EPOCH_CHANNEL);
    } catch (error) {
      if (errnoOf(error) === undefined) throw error;
      await this.#replicate(change, EPOCH_CHANNEL);
    }
  }

  /** Records durably that its data may be incomplete from now on, so that it does not count. */
  async giveUp(): Promise<void> {
    await this.writePromise(`SOURCE_USER = '${GIVEN_UP}'`);
  }

  /** Sets {@link MemberStatus.isMarkedErrant}. A member that does not count needs no mark. */
  async markErrant({ promise, serverUuid }: MemberStatus): Promise<void> {
    if (promise?.own) await this.writePromise(`SOURCE_USER = '${errantPromiserOf(serverUuid)}'`);
  }

  /** Lets its commits wait for acknowledgments. The operator may write, clients not yet. */
  async becomeSource(acknowledgments: number, { row, hasOldTable }: MemberStatus): Promise<void> {
    await this.run(`${RECORD_WRITES}, GLOBAL read_only = ON, GLOBAL super_read_only = OFF`);
    // Before commits wait: one that waits while it creates a schema keeps everybody out,
    // even the status statement.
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
   * Corrects the settings that acknowledgments rely on, as far as that is possible without a
   * restart.
   * @throws Error that names what only the settings file can change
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

  /** Writes the epoch row and waits until it is acknowledged: so is all that came before it. */
  async writeEpochRow(epoch: number): Promise<void> {
    await this.inOwnSession((session) => writeEpochRow(session, { member: this.name, epoch }));
  }

  /**
   * Runs statements beside the lock's session: it may be busy, and a session that is ended while it
   * waits for an acknowledgment keeps its lock.
   */
  async inOwnSession<T>(task: (session: AdminSession) => Promise<T>): Promise<T> {
    const { open, operator, guard } = this.#options;
    const session = await open({
      member: this.address,
      login: operator,
      via: 'admin',
      deadlineMs: QUICK_MS,
    });
    try {
      guard?.();
      return await task(session);
    } finally {
      session.end();
    }
  }

  /** Lets clients read and write. */
  async openAsPrimary(): Promise<void> {
    await this.run('SET GLOBAL read_only = OFF, GLOBAL offline_mode = OFF');
  }

  /** Lets clients read. */
  async openAsReplica(): Promise<void> {
    await this.run('SET GLOBAL offline_mode = OFF');
  }

  /**
   * Follows a primary from now on. Positions by GTID can only be switched on while nothing runs,
   * so that is done once. A member that follows this primary already, and has not applied all that
   * it received, only starts to receive again.
   */
  async follow(source: MemberAddress, status: MemberStatus): Promise<void> {
    const { name, host, port } = source;
    if ((status.guarantor ?? name) !== name) await recordGuarantor(this, name);
    const { receiver, applier, wroteSinceStart } = status;
    const { autoPosition } = receiver;
    const isSame = receiver.host === host && receiver.port === port;
    if (isSame && autoPosition && !hasAppliedAll(status)) return this.startReceiver();
    if (!autoPosition) await this.stopReplica();
    else if (receiver.state !== 'off') await this.stopReceiver();
    const login = [USERS.replication, this.#options.replicationPassword];
    await this.#replicate(
      `CHANGE REPLICATION SOURCE TO SOURCE_HOST = ?, SOURCE_PORT = ?,
      SOURCE_USER = ?, SOURCE_PASSWORD = ?, GET_SOURCE_PUBLIC_KEY = 1,
      ${replicationTls(this.address, source)},
      ${autoPosition ? '' : 'SOURCE_AUTO_POSITION = 1,'} SOURCE_CONNECT_RETRY = ${RETRY_S},
      SOURCE_RETRY_COUNT = 4294967295, SOURCE_HEARTBEAT_PERIOD = ${HEARTBEAT_S}`,
      '',
      [host, port, ...login],
    );
    if (!wroteSinceStart) await this.run(RECORD_WRITES);
    await this.#replicate(
      autoPosition && applier.running ? 'START REPLICA IO_THREAD' : 'START REPLICA',
    );
  }

  /** Stops receiver and applier. */
  async stopReplica(): Promise<void> {
    await this.#replicate('STOP REPLICA');
  }

  /**
   * Logs in once with the replication account. After a start the first login of an account takes
   * longer, and the replicas will log in when this member is promoted. Never rejects.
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

  /** Ends mysqld, and waits until it has ended. Whatever started it starts it again. */
  async restart(): Promise<void> {
    await this.run('RESTART', QUICK_MS);
    await this.gone();
  }

  /** Waits until mysqld has ended. It does so by itself after RESTART and CLONE. */
  async gone(): Promise<void> {
    await this.#options.lock.gone(ENDS_MS);
  }
}
