import { USERS } from '../../../common/names.ts';
import type { Process } from '../environment/timeline.ts';
import type { Copy, ModelMember, HungCommit, Mysqld, Replication } from '../model.ts';
import { commitTo } from './disk.ts';
import { whenAdmitted } from './overload.ts';
import { type Done, type Outcome, type Sent, type ServerSession, OK } from './protocol.ts';
import { SimulatedReplication } from './replication.ts';
import { execute } from './statements.ts';
import { type Transaction, countOf, describe } from './transaction.ts';

/** The duration range of a shutdown after SIGTERM, during which replicas are still served. */
const STOPS_MS = [100, 8000] as const;
/** With the operator's settings, TCP keepalive detects a dead machine after this long. */
const KEEPALIVE_MS = 20_000;
const ER_SERVER_SHUTDOWN: Outcome = { errno: 1053, message: 'Server shutdown in progress' };
const ER_QUERY_INTERRUPTED: Outcome = { errno: 1317, message: 'Query execution was interrupted' };

export class SimulatedMysqld implements Mysqld {
  readonly member: ModelMember;
  readonly process: Process;
  readonly replication: Replication;
  readOnly = true;
  superReadOnly = true;
  offline = true;
  source = false;
  waitCount = 1;
  trace = 32;
  stopping = false;
  hasStaleAck = false;
  readonly variablesInfo: Readonly<Record<string, string>>[] = [];
  readonly sessions = new Map<number, ServerSession>();
  lockHolder: ServerSession | undefined;
  cloner: Mysqld['cloner'];
  readonly hung: HungCommit[] = [];
  readonly lockedKeys = new Set<string>();
  readonly waitingForDisk = new Set<ServerSession>();
  receivesCopy: Copy | undefined;
  givesCopy: Copy | undefined;
  readonly #waiters: { readonly holds: () => boolean; readonly done: () => void }[] = [];
  #lastSession = 10;
  /** The session whose wait_timeout timer is running. */
  readonly #watched = new Set<ServerSession>();

  constructor(member: ModelMember, process: Process) {
    this.member = member;
    this.process = process;
    this.replication = new SimulatedReplication(this);
  }

  get system(): ModelMember['system'] {
    return this.member.system;
  }

  get isOpen(): boolean {
    return !this.readOnly && !this.offline && !this.stopping;
  }

  // Sessions

  open(session: Omit<ServerSession, 'id'>): ServerSession {
    const opened = { ...session, id: (this.#lastSession += 1) };
    this.sessions.set(opened.id, opened);
    return opened;
  }

  receive(session: ServerSession, sent: Sent): void {
    const { statement, sql, values, sentAt } = sent;
    if (!session.alive) return;
    if (session.running !== undefined) {
      session.queue.push(sent);
      return;
    }
    if (this.stopping) {
      this.#respond(session, statement, ER_SERVER_SHUTDOWN);
      return;
    }
    session.running = { statement, sentAt, interrupt: undefined };
    execute(this, session, {
      sql,
      values,
      done: (outcome) => this.#finished(session, statement, outcome),
    });
  }

  #finished(session: ServerSession, statement: number, outcome: Outcome): void {
    if (session.running?.statement !== statement || !this.process.alive) return;
    session.running = undefined;
    session.spokeAt = this.system.timeline.now;
    if (!session.alive) {
      this.endSession(session);
      return;
    }
    this.#respond(session, statement, outcome);
    const next = session.queue.shift();
    if (next !== undefined) this.receive(session, next);
    if (session === this.lockHolder || session === this.cloner?.session) this.#watchIdle(session);
  }

  #respond(session: ServerSession, statement: number, outcome: Outcome): void {
    if (session.alive)
      this.system.network.send(
        session.toPeer,
        () => session.respond(statement, outcome),
        session.peer,
      );
  }

  /**
   * Closes an idle session after wait_timeout. The simulation models the timeout only for a
   * session that holds an operator's lock, because closing that session releases the lock.
   */
  #watchIdle(session: ServerSession): void {
    if (this.#watched.has(session)) return;
    this.#watched.add(session);
    this.#idleAfter(session, session.waitTimeoutMs);
  }

  #idleAfter(session: ServerSession, ms: number): void {
    const { timeline } = this.system;
    timeline.after(
      ms,
      () => {
        const leftMs = session.spokeAt + session.waitTimeoutMs - timeline.now;
        if (!this.sessions.has(session.id)) return;
        if (session.running !== undefined) this.#watched.delete(session);
        else if (leftMs > 1e-6) this.#idleAfter(session, leftMs);
        else this.endSession(session);
      },
      this.process,
    );
  }

  hangUp(session: ServerSession): void {
    session.alive = false;
    const { running } = session;
    if (
      running === undefined ||
      (running.interrupt !== undefined && running.outlivesClient !== true)
    )
      this.endSession(session);
  }

  endSession(session: ServerSession): void {
    if (session.alive) this.system.network.send(session.toPeer, () => session.loss(), session.peer);
    session.alive = false;
    session.killed = true;
    const { running } = session;
    if (running !== undefined && running.interrupt === undefined) return;
    session.running = undefined;
    this.sessions.delete(session.id);
    if (this.lockHolder === session) this.lockHolder = undefined;
    if (this.cloner?.session === session) this.cloner = undefined;
    running?.interrupt?.(ER_QUERY_INTERRUPTED);
  }

  closeOffline(): void {
    for (const session of this.sessions.values())
      if (session.user === USERS.service) this.endSession(session);
  }

  // Commits

  commit(session: ServerSession | undefined, make: () => Transaction, done: Done): void {
    if (session !== undefined) this.waitingForDisk.add(session);
    whenAdmitted(this, () => {
      if (session !== undefined) this.waitingForDisk.delete(session);
      const transaction = make();
      const { disk, bit } = this.member;
      disk.log.push(transaction);
      transaction.holders |= bit;
      const commit: HungCommit = {
        transaction,
        index: disk.log.length - 1,
        session,
        acks: 0,
        finished: () => done(OK),
      };
      this.hung.push(commit);
      this.replication.feedAll();
      this.release();
    });
  }

  nextNumber(): number {
    const { executed, uuid } = this.member.disk;
    let next = executed.free(uuid);
    for (const { transaction } of this.hung)
      if (transaction.uuid === uuid) next = Math.max(next, transaction.number + 1);
    return next;
  }

  release(): void {
    let released = false;
    for (
      let first = this.hung[0];
      first !== undefined && this.#isReleased(first);
      first = this.hung[0]
    ) {
      this.hung.shift();
      released = true;
      commitTo(this.member.disk, first.transaction);
      // After SIGTERM, mysqld returns OK even for a commit that no replica has. Such a commit does
      // not count as acknowledged: the client confirms each commit with a further statement, which
      // fails during the shutdown.
      const reachesClient =
        first.session?.alive === true && !first.session.killed && !this.stopping;
      // Check the durability invariants only for client commits. The operator also commits a record
      // of each promotion (the epoch row). That commit is checked later, when the promoted member
      // starts to accept writes.
      if (first.session?.user === USERS.service && reachesClient && !this.hasStaleAck)
        this.system.checks.acknowledged(this.member, first);
      first.finished('committed');
    }
    if (released) this.settleWaiters();
  }

  #isReleased({ acks }: HungCommit): boolean {
    if (!this.source || this.stopping) return true;
    if (this.member.commitsStall) return false;
    return this.hasStaleAck || countOf(acks) >= this.waitCount;
  }

  // Waiting for conditions

  when(holds: () => boolean, done: () => void): void {
    if (holds()) done();
    else this.#waiters.push({ holds, done });
  }

  settleWaiters(): void {
    if (this.#waiters.length === 0) return;
    const ready = this.#waiters.filter(({ holds }) => holds());
    for (const waiter of ready) this.#waiters.splice(this.#waiters.indexOf(waiter), 1);
    for (const { done } of ready) done();
  }

  // Shutdown and exit

  stop(): void {
    if (this.stopping) return;
    this.stopping = true;
    this.givesCopy?.donorEnded('process');
    const { isDeadlocked, stopDelayMs } = this.replication.applier;
    this.replication.stopReceiver();
    this.replication.applier.stop();
    this.system.history?.note(
      this.member.name,
      this.hung.length === 0
        ? 'stops'
        : 'stops, and lets ' +
            `${this.hung.map(({ transaction }) => describe(transaction)).join(', ')} go`,
    );
    for (const session of this.sessions.values()) {
      if (session.user === USERS.service) this.endSession(session);
      else if (session.running?.interrupt !== undefined)
        this.#finished(session, session.running.statement, ER_SERVER_SHUTDOWN);
    }
    this.release();
    this.system.checks.changed(this.member);
    // A shutdown kills a deadlocked worker.
    const takesMs = (isDeadlocked ? 0 : stopDelayMs) + this.system.random.spread(...STOPS_MS);
    this.system.timeline.after(takesMs, () => this.member.end('process'), this.process);
  }

  ended(how: 'process' | 'machine'): void {
    this.givesCopy?.donorEnded(how);
    this.receivesCopy?.end();
    this.replication.ended(how);
    for (const session of this.sessions.values()) {
      if (!session.alive) continue;
      if (how === 'process')
        this.system.network.send(session.toPeer, () => session.loss(), session.peer);
      else this.system.timeline.after(KEEPALIVE_MS, () => session.loss(), session.peer, 'packet');
    }
  }
}
