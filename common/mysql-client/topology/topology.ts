import { between, unlessAborted } from '../async.ts';
import type { MemberPool, Pool, Target } from '../connections/connections.ts';
import { ConnectionShare } from '../connections/share.ts';
import type { Log } from '../log.ts';
import { PACE, msUntilTick } from './pace.ts';
import { Rest } from './rest.ts';
import { type Roles, rolesOf, standbysOf } from './roles.ts';
import { type Status, askStatus, waitForPromotion } from './status.ts';
import { type Watch, watchOf } from './watch.ts';

export { READ_MS } from './watch.ts';

/** The primary as this process last saw it. */
export interface Primary {
  /** Grows with each failover. */
  readonly epoch: number;
  readonly serverUuid: string;
  /** Read-only sessions. */
  readonly pool: MemberPool;
  /** A separate pool for writes, so that hanging writes do not block reads. */
  readonly writes: Pick<Pool, 'use' | 'run'>;
}

/** A member that replicates from another site, with the contents of its epoch row. */
export type Standby = Omit<Primary, 'writes'>;

/**
 * The current primary and its replicas. Never goes back to a lower epoch. While only `primary` and
 * `onChange` are called, a healthy cluster's topology rests: it rarely polls the replicas.
 */
export interface Topology {
  /** The writable member with the highest epoch seen; undefined while none is reachable. */
  primary(): Primary | undefined;
  /**
   * Ends a rest. Call it before a read relies on {@link isCurrent} or {@link replicas}.
   * @returns undefined if they are up to date. Otherwise a promise that resolves when they are, or
   * after a short timeout
   */
  refresh(): Promise<void> | undefined;
  /**
   * True while no newer primary can exist: a quorum that includes the primary responded within the
   * last second, and none reported a higher epoch. Otherwise reads from this primary may be stale.
   */
  isCurrent(): boolean;
  /** Replicas with a recent heartbeat from the primary; empty without a primary. */
  replicas(): readonly MemberPool[];
  /**
   * The members that replicated from the last known primary. They serve reads while there is no
   * primary.
   */
  lastResort(): readonly MemberPool[];
  /**
   * The standby members, highest epoch first. Empty unless this site is a standby.
   * @param need `awaited` speeds up the polls for a moment if there is no primary and no such member
   */
  standbys(need?: 'awaited'): readonly Standby[];
  /** The read-only pool of a member in any role, or undefined if there is no such member. */
  poolOf(name: string): MemberPool | undefined;
  /**
   * Waits until there is a primary, and returns it.
   * @throws the signal's reason if the signal is aborted first
   */
  waitForPrimary(signal: AbortSignal): Promise<Primary>;
  /**
   * Reports a problem with the primary. All members are then polled immediately, and more often for
   * two seconds.
   * - `slow`: a statement hangs. The member remains the primary until another primary is found. The
   * report is ignored while the primary's polls are slow too, since more polls would worsen a CPU
   * shortage.
   * - `failed`: the primary refused a statement or closed the connection. The member counts as the
   * primary again only after a successful poll.
   */
  suspect(primary: Primary, symptom: 'slow' | 'failed'): void;
  /**
   * Calls the listener after each change of the primary, the replicas or the standby members.
   * @returns a function that removes the listener
   */
  onChange(listener: () => void): () => void;
}

export interface TopologyOptions {
  readonly targets: readonly Target[];
  /** Maximum number of connections in each member's read pool, and in its write pool. */
  readonly poolSize: number;
  /** Shrinks the pools to this client's share of `max_connections`. */
  readonly shareConnections?: boolean;
  readonly log: Log;
  /** Called when a new primary has replaced the previous one. */
  readonly onFailover?: () => void;
}

const now = (): number => performance.now();
const hasOwnRow = ({ epoch, serverUuid }: Status): boolean => epoch.serverUuid === serverUuid;

/**
 * Polls each member in a separate loop, so that an unresponsive member does not delay the others.
 */
export class WatchedTopology implements Topology {
  readonly #options: TopologyOptions;
  readonly #watches: readonly Watch[];
  readonly #listeners = new Set<() => void>();
  readonly #connectionShare = new ConnectionShare();
  readonly #rest = new Rest();
  #roles: Roles = { epoch: 0, currentUntil: -Infinity, replicas: [], lastResort: [] };
  #primary: Primary | undefined;
  #standbys: readonly Standby[] = [];
  /** Until then, members are expected to become standby members, or to apply a site's last commit. */
  #switchingUntil = 0;
  #lastEpoch: number | undefined;
  /** When the highest epoch was first seen. */
  #epochAt = 0;
  #hurryUntil = 0;
  #slowUntil = 0;
  #readAt = -Infinity;
  /** When the replicas were last asked for. */
  #listedAt = -Infinity;
  #writtenAt = -Infinity;
  #stopped = false;
  readonly #loops: readonly Promise<void>[];
  /** The error of the last failed poll. */
  lastError: unknown;

  /** Starts polling immediately. */
  constructor(options: TopologyOptions) {
    this.#options = options;
    this.#watches = options.targets.map((target) =>
      watchOf(target, options.poolSize, (watch) => this.#lost(watch)),
    );
    this.#loops = this.#watches.map((watch) => this.#loop(watch));
  }

  /** Stops polling and closes all connections. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#rest.awake();
    for (const { wake } of this.#watches) wake();
    for (const { pool, writes, probe } of this.#watches)
      for (const one of [pool, writes, probe]) one.close();
    await Promise.all(this.#loops);
  }

  /** Sets the password for new connections. Open connections are unaffected. */
  setPassword(password: string): void {
    for (const { pool, writes, probe } of this.#watches)
      for (const one of [pool, writes, probe]) one.setPassword(password);
  }

  primary(): Primary | undefined {
    return this.#primary;
  }

  refresh(): Promise<void> | undefined {
    this.#use();
    return this.#rest.waking;
  }

  isCurrent(): boolean {
    this.#use();
    this.#readAt = now();
    return now() <= this.#roles.currentUntil;
  }

  replicas(): readonly MemberPool[] {
    this.#use();
    this.#listedAt = now();
    const { replicas } = this.#roles;
    if (this.#rest.waking !== undefined) return this.#poolsOf(replicas);
    // A replica that has not responded since the rest may have frozen meanwhile.
    return this.#watches
      .filter(({ name, isResting }) => !isResting && replicas.includes(name))
      .map(({ pool }) => pool);
  }

  lastResort(): readonly MemberPool[] {
    this.#use();
    return this.#poolsOf(this.#roles.lastResort);
  }

  standbys(need?: 'awaited'): readonly Standby[] {
    if (need === 'awaited' && this.#primary === undefined && this.#standbys.length === 0)
      this.#switchingUntil = now() + PACE.suspicion;
    return this.#standbys;
  }

  poolOf(name: string): MemberPool | undefined {
    return this.#poolsOf([name])[0];
  }

  async waitForPrimary(signal: AbortSignal): Promise<Primary> {
    signal.throwIfAborted();
    this.#use();
    this.#writtenAt = now();
    if (this.#primary === undefined) for (const watch of this.#watches) this.#keepSpare(watch);
    while (this.#primary === undefined) {
      const { promise: change, resolve } = Promise.withResolvers<void>();
      const stop = this.onChange(resolve);
      await unlessAborted(change, signal).finally(stop);
    }
    return this.#primary;
  }

  suspect(primary: Primary, symptom: 'slow' | 'failed'): void {
    const watch = this.#watches.find(({ name }) => name === primary.pool.member.name);
    // Ignore a late report about a primary that has already been replaced.
    if (watch === undefined || primary.epoch < this.#roles.epoch) return;
    this.#use();
    if (symptom === 'failed') {
      watch.doubtedAt = now();
      this.#lost(watch);
    } else if (now() >= this.#slowUntil && watch.latency.graceMs === 0) {
      this.#slowUntil = now() + PACE.suspicion;
      this.#wakeAll();
    }
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #use(): void {
    if (!this.#rest.use()) return;
    // The loss of the primary has already woken all polls.
    if (this.#primary === undefined) this.#rest.awake();
    else this.#wakeAll();
  }

  async #loop(watch: Watch): Promise<void> {
    while (!this.#stopped) {
      const polledAt = now();
      const status = await this.#ask(watch);
      // A statement failed on this member during the poll, so poll again immediately.
      if (polledAt < watch.doubtedAt) continue;
      if (status === undefined) delete watch.last;
      else watch.last = status;
      watch.isResting = false;
      this.#conclude();
      if (this.#rest.waking !== undefined && this.#isAwake()) this.#rest.awake();
      this.#keepSpare(watch);
      // Start the wait for the next poll before calling #share(), which queries the member. A
      // request for an immediate poll works by interrupting this wait, and would be lost if it
      // arrived before the wait had started.
      const backoffMs = watch.problem === '' ? 0 : (now() - polledAt) * PACE.backoff;
      const pause = this.#mayBePromoted(status)
        ? this.#waitForPromotion(watch, status)
        : this.#pause(watch, Math.min(backoffMs, PACE.response));
      if (status !== undefined && this.#isShareDue(watch)) await this.#share(watch);
      await pause;
    }
  }

  /** Whether enough members have responded since a rest. */
  #isAwake(): boolean {
    const { primary, replicas, currentUntil } = this.#roles;
    if (primary === undefined) return true;
    const hasResponded = ({ name, isResting }: Watch): boolean =>
      !isResting && replicas.includes(name);
    return now() <= currentUntil && (replicas.length === 0 || this.#watches.some(hasResponded));
  }

  /**
   * While there are writes, keeps a connection for them open on a replica, so that they need no
   * login after its promotion.
   */
  #keepSpare(watch: Watch): void {
    if (watch.last === undefined) watch.sparedAt = -Infinity;
    if (watch.last?.writable !== false || this.#stopped) return;
    if (now() - this.#writtenAt >= PACE.awake || now() - watch.sparedAt < PACE.spare) return;
    watch.sparedAt = now();
    watch.writes.run('DO 0', [], { deadlineMs: PACE.response }).catch(() => undefined);
  }

  #mayBePromoted(status: Status | undefined): status is Status {
    if (this.#stopped || this.#primary !== undefined || status === undefined) return false;
    return status.isStandby === true || (!status.writable && !hasOwnRow(status));
  }

  async #waitForPromotion(watch: Watch, status: Status): Promise<void> {
    const isReading = now() - Math.max(this.#readAt, this.#listedAt) < PACE.reading;
    const inFailover = isReading ? 'reading' : 'otherwise';
    const usual = status.isStandby === true ? 'standby' : inFailover;
    const waitMs = PACE.promotion[now() < this.#switchingUntil ? 'switching' : usual];
    const limits = { waitMs, deadlineMs: PACE.response };
    await waitForPromotion(watch.probe, status, limits).catch(() => {
      delete watch.last;
      this.#conclude();
      return this.#pause(watch, 0);
    });
  }

  /**
   * Whether it is time to recount the client processes that share this member's `max_connections`.
   * Recounts are less frequent during a failover, so that they do not delay the search for the new
   * primary.
   */
  #isShareDue({ sharedAt, isResting }: Watch): boolean {
    const isCalm =
      this.#primary !== undefined && now() >= Math.max(this.#hurryUntil, this.#slowUntil);
    const calmMs = isResting ? PACE.rest : PACE.share;
    const waitMs = isCalm ? calmMs : calmMs + 2 * PACE.suspicion;
    return this.#options.shareConnections === true && now() - sharedAt >= waitMs;
  }

  async #share(watch: Watch): Promise<void> {
    watch.sharedAt = now();
    const share = await this.#connectionShare.ask(watch.probe, PACE.response);
    if (share === undefined) return;
    for (const pool of [watch.pool, watch.writes])
      pool.resize(Math.min(share, this.#options.poolSize));
  }

  async #ask(watch: Watch): Promise<Status | undefined> {
    const { probe, name, problem } = watch;
    try {
      const polledAt = now();
      const isAtRest = watch.isResting && name === this.#roles.primary && this.#rest.isUnused;
      const status = await askStatus(probe, isAtRest ? PACE.responseAtRest : PACE.response);
      watch.latency.record(now() - polledAt);
      watch.problem = '';
      watch.isRefused = false;
      watch.isDemoted = false;
      watch.wasDown = false;
      // `isCurrent` relies on a recent `answeredAt` to rule out a newer primary. A delayed response
      // carries an old status, so cap `answeredAt` at the poll's deadline.
      return status && { ...status, answeredAt: Math.min(now(), polledAt + PACE.response) };
    } catch (error) {
      this.lastError = error;
      const { code } = error as { readonly code?: string };
      // If this member is in `offline_mode` while all others respond, assume that a switchover has
      // just demoted it. Poll this member less often, because each refused login still costs a TLS
      // handshake. A member that has restarted is different: it may be elected ahead of lagging
      // replicas, which then show its epoch only much later.
      watch.wasDown ||= code === 'ECONNREFUSED';
      watch.isDemoted =
        code === 'ER_SERVER_OFFLINE_MODE' && !watch.wasDown && this.#othersRespond(watch);
      watch.isRefused = code === 'ECONNREFUSED' || watch.isDemoted;
      watch.problem = (error as Error).message;
      if (watch.problem !== problem)
        this.#options.log.info({ member: name, err: error }, 'Member is unreachable');
      return undefined;
    }
  }

  #othersRespond(watch: Watch): boolean {
    return this.#watches.every((other) => other === watch || other.last !== undefined);
  }

  /** Whether a switchover has closed this member, and no other member's status names it again. */
  #staysDemoted(watch: Watch): boolean {
    if (!watch.isDemoted || !this.#othersRespond(watch)) return false;
    const { epoch } = this.#roles;
    return (
      epoch === this.#lastEpoch ||
      this.#watches.some(({ last }) => last?.epoch.number === epoch && hasOwnRow(last))
    );
  }

  /** Whether nothing needs this member's status soon. A member in any other role is still polled. */
  #mayRest({ name }: Watch): boolean {
    const { primary, replicas } = this.#roles;
    const isCalm = this.#rest.isUnused && now() >= Math.max(this.#hurryUntil, this.#slowUntil);
    return isCalm && (name === primary || replicas.includes(name));
  }

  #pause(watch: Watch, leastMs: number): Promise<void> {
    if (this.#stopped) return Promise.resolve();
    watch.isResting = this.#mayRest(watch);
    if (watch.isResting) this.#rest.begin();
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, Math.max(leastMs, this.#pauseMs(watch)));
      watch.wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }

  #pauseMs(watch: Watch): number {
    if (watch.isResting)
      return msUntilTick(watch.name === this.#roles.primary ? PACE.tick : PACE.rest);
    if (this.#standbys.length > 0) return PACE.calm;
    if (this.#primary === undefined && this.#staysDemoted(watch)) return PACE.demoted;
    // Poll slowly while members are down, because each refused connection costs CPU. The next
    // primary is still found promptly, because a restarted member responds to polls long before the
    // operator promotes it.
    const isDown =
      now() >= this.#hurryUntil && this.#watches.every(({ last }) => last === undefined);
    if (isDown || watch.isRefused) return PACE.calm;
    if (this.#primary === undefined && watch.last !== undefined && hasOwnRow(watch.last))
      return Math.min(PACE.opening + (now() - this.#epochAt) / 2, between(PACE.hurry));
    if (this.#primary === undefined || now() < this.#hurryUntil) return between(PACE.hurry);
    if (now() < this.#slowUntil) return PACE.slow;
    return now() - this.#readAt < PACE.reading ? PACE.calm : PACE.idle;
  }

  /** Discards a member's last status, and polls all members immediately. */
  #lost(watch: Watch): void {
    delete watch.last;
    this.#conclude();
    this.#hurryUntil = now() + PACE.suspicion;
    this.#wakeAll();
  }

  #wakeAll(): void {
    for (const watch of this.#watches) if (!this.#staysDemoted(watch)) watch.wake();
  }

  #conclude(): void {
    const before = this.#roles;
    this.#roles = rolesOf(this.#watches, before.epoch);
    const { primary, epoch, replicas } = this.#roles;
    if (epoch > before.epoch) {
      this.#epochAt = now();
      // The primary of the new epoch may be the member that was demoted.
      for (const watch of this.#watches)
        if (watch.isDemoted && !this.#staysDemoted(watch)) watch.wake();
    }
    const isSamePrimary =
      before.primary === primary && (this.#primary === undefined || this.#primary.epoch === epoch);
    const areSameStandbys = !this.#updateStandbys();
    if (isSamePrimary && areSameStandbys && before.replicas.join() === replicas.join()) return;
    if (!isSamePrimary) this.#changePrimary();
    for (const listener of this.#listeners) listener();
  }

  /** @returns whether the standby members or their epochs have changed */
  #updateStandbys(): boolean {
    const before = this.#standbys;
    const candidates = this.#roles.primary === undefined ? this.#watches : [];
    const standbys = standbysOf(candidates, this.#lastEpoch ?? 0).map(
      ({ pool, last: { epoch } }) => ({ pool, epoch: epoch.number, serverUuid: epoch.serverUuid }),
    );
    const isSame = ({ pool, epoch }: Standby, at: number): boolean =>
      pool === before[at]?.pool && epoch === before[at].epoch;
    if (standbys.length === before.length && standbys.every(isSame)) return false;
    this.#standbys = standbys;
    this.#switchingUntil = now() + PACE.suspicion;
    if (before.length === 0) this.#options.log.info({}, 'This site is a standby');
    for (const { wake } of this.#watches) wake();
    return true;
  }

  #changePrimary(): void {
    const { primary: name, epoch } = this.#roles;
    const { log, onFailover } = this.#options;
    const watch = this.#watches.find((one) => one.name === name);
    if (watch?.last === undefined) {
      this.#primary = undefined;
      log.warn({ epoch }, 'No primary is reachable');
      this.#wakeAll();
      return;
    }
    const {
      pool,
      writes,
      last: { serverUuid },
    } = watch;
    this.#primary = { epoch, serverUuid, pool, writes };
    log.info({ epoch, primary: name }, 'Found the primary');
    if (this.#lastEpoch !== undefined && epoch > this.#lastEpoch) {
      // The new primary is known, so poll the members less often. Finding the replicas is less
      // urgent, and the writes that were queued during the failover now need the CPU.
      this.#hurryUntil = 0;
      this.#slowUntil = this.#rest.isUnused ? 0 : now() + PACE.suspicion;
      onFailover?.();
    }
    this.#lastEpoch = epoch;
  }

  #poolsOf(names: readonly string[]): readonly MemberPool[] {
    return this.#watches.filter(({ name }) => names.includes(name)).map(({ pool }) => pool);
  }
}
