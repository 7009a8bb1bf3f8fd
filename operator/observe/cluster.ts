import { Latency } from '../../common/mysql-client/topology/latency.ts';
import { quorum } from '../../common/mysql/members.ts';
import { SILENCE_MS } from '../decide/decide.ts';
import { highestRow, isRowPending } from '../decide/epoch.ts';
import { needsDiskProbe } from '../decide/failover/disk.ts';
import { isBusy } from '../decide/failover/overload.ts';
import type { Inspection } from '../decide/inspection.ts';
import {
  responding,
  type ClusterObservation,
  type MemberObservation,
  type ReachableMember,
  type SyncProxy,
} from '../decide/observation.ts';
import { isClosed, lastPrimary, servingPrimary } from '../decide/roles.ts';
import type { Login, OpenSession } from '../mysql/session.ts';
import type { Clock, MemberNotice, Platform } from '../ports.ts';
import { DiskProbe } from './disk-probe.ts';
import { ErrantTransactions } from './errant.ts';
import { HungCommits } from './hung-commits.ts';
import { HungDisk } from './hung-disk.ts';
import { Inspector } from './inspector.ts';
import { LoadSampler } from './load.ts';
import { Rest, type Pace } from './pace.ts';
import { Standstill } from './standstill.ts';
import { SyncProxies } from './sync-proxies.ts';
import { withProxySync } from './sync-proxy.ts';
import { MemberWatcher } from './watcher.ts';

/** Interval between polls of all members, ms. */
const ROUND_MS = 250;
/** The interval between polls by a standby, which only reports what it sees, ms. */
const STANDBY_ROUND_MS = 3000;
/** The shorter poll interval that is used while the primary is silent, ms. */
const SUSPICIOUS_ROUND_MS = 50;
/** Polling speeds up once the primary has not responded for this long, ms. */
const SUSPICION_MS = 300;
/**
 * How long a failover that was triggered by a timeout (an unresponsive primary or hung commits)
 * counts as recent, ms. During this period, the operator waits longer before replacing a primary
 * that is overloaded.
 */
const RECENT_MS = 300_000;

/** Options for {@link ClusterWatch}. */
export interface ClusterWatchOptions {
  readonly platform: Platform;
  readonly login: Login;
  readonly open: OpenSession;
  readonly clock: Clock;
  /** Called when there may be something to decide. */
  readonly nudge: () => void;
  /** Whether another operator is known to be working. Call `observe` when this becomes false. */
  readonly isRelieved: () => boolean;
  /** Called after the operator's own event loop was stalled, with the duration in ms. */
  readonly stoodStill: (lateMs: number) => void;
}

/** The operator's running repairs and pending switchover. */
export interface OperatorWork {
  /** A description of each running repair, keyed by member name. */
  readonly work: ReadonlyMap<string, string>;
  readonly switchover: ClusterObservation['switchover'];
}

interface Stall {
  readonly name: string;
  readonly ms: number;
}

/** Polls all members. {@link ClusterWatch.observe} returns the combined result. */
export class ClusterWatch {
  readonly watchers: readonly MemberWatcher[];
  readonly proxies: SyncProxies;
  readonly #options: ClusterWatchOptions;
  readonly #inspectors: ReadonlyMap<string, Inspector>;
  readonly #disks: ReadonlyMap<string, DiskProbe>;
  readonly #rest = new Rest();
  readonly #standstill = new Standstill();
  readonly #errant = new ErrantTransactions();
  readonly #hungCommits = new HungCommits();
  readonly #hungDisk = new HungDisk();
  /** The highest epoch in which a member was promoted, as far as this operator knows. */
  #lastEpoch = 0;
  #sampler: LoadSampler | undefined;
  #pace: Pace = 'active';
  #stalledMs = 0;
  #timeoutsAt: readonly number[] = [];
  #coldStartAt: number | undefined;
  #cancel: (() => void) | undefined;

  constructor(options: ClusterWatchOptions) {
    const { platform, ...rest } = options;
    this.#options = options;
    this.watchers = platform.members.map(
      (member) =>
        new MemberWatcher({
          ...rest,
          member,
          members: platform.members.length,
          routes: platform.syncProxies?.get(member.name)?.routes,
          untilExit: platform.syncProxies?.get(member.name)?.untilExit,
          isBusy: () => this.#isBusy(member.name),
        }),
    );
    this.proxies = new SyncProxies(platform, rest.clock, rest.nudge);
    this.#disks = new Map(platform.members.map((one) => [one.name, new DiskProbe(rest, one)]));
    this.#inspectors = new Map(
      platform.members.map((member) => [member.name, new Inspector({ ...rest, member })]),
    );
  }

  /** Starts polling all members periodically. */
  start(): void {
    this.#round(this.#options.clock.now());
  }

  get pace(): Pace {
    return this.#pace;
  }

  /** Whether a member needs little attention: it is an idle replica, or this operator is a standby. */
  isResting(name: string): boolean {
    return this.#pace === 'standby' || (this.#pace === 'resting' && name !== this.#sampler?.name);
  }

  #round(due: number): void {
    const { clock, nudge } = this.#options;
    const now = clock.now();
    this.#checkStandstill(now);
    this.#choosePace(now);
    const isStandby = this.#pace === 'standby';
    const pauseMs = isStandby ? STANDBY_ROUND_MS - ROUND_MS : 0;
    for (const watcher of this.watchers) {
      const { name } = watcher.member;
      watcher.pollAfter(pauseMs);
      this.#inspectors.get(name)?.closeIfOpenedBefore(watcher.openedAt ?? -Infinity);
    }
    const reachable = responding(this.known());
    for (const { name, status } of reachable) {
      this.#inspectors
        .get(name)
        ?.poll(status.serverUuid, this.isResting(name), this.#pace !== 'active');
    }
    this.proxies.poll(reachable, this.#pace, (name) => this.graceMs(name));
    if (!isStandby) this.#sampleLoad(now);
    this.#probeDisks(reachable);
    nudge();
    const roundMs = this.#isPrimarySilent(now) ? SUSPICIOUS_ROUND_MS : ROUND_MS;
    const delay = isStandby ? STANDBY_ROUND_MS : roundMs;
    const next = Math.max(due + delay, now + delay / 2);
    this.#standstill.expect(next);
    this.#cancel = clock.after(next - now, () => this.#round(next));
  }

  #choosePace(now: number): void {
    if (this.#options.isRelieved()) {
      this.#pace = 'standby';
      this.#sampler?.stop();
      this.#sampler = undefined;
      return;
    }
    this.#leaveStandby();
    const isSuspect =
      this.#sampler?.hasSlowSessions === true ||
      this.#isPrimarySilent(now) ||
      this.#inspectors.values().some(({ fileCheck }) => fileCheck?.failure !== undefined) ||
      this.watchers.some(({ latency }) => latency.graceMs > 0);
    this.#pace = this.#rest.isReached(this.known(), isSuspect, now) ? 'resting' : 'active';
  }

  /** A standby's observations are too old for a decision, and its response times too sparse. */
  #leaveStandby(): void {
    if (this.#pace !== 'standby') return;
    this.#pace = 'active';
    this.#discardObservations();
    for (const watcher of this.watchers) watcher.latency = new Latency();
  }

  /** The state of a member's sync proxy; undefined if it has none. */
  syncProxy(name: string): SyncProxy | undefined {
    return this.proxies.get(name)?.state;
  }

  #sampleLoad(now: number): void {
    const watcher = this.#watcherOf(lastPrimary(this.known())?.name);
    if (watcher === undefined) return;
    const { member, times } = watcher;
    if (this.#sampler?.name !== member.name) {
      this.#sampler?.stop();
      this.#sampler = new LoadSampler({ ...this.#options, member });
    }
    this.#sampler.poll(Math.max(this.#stalledMs, now - times.respondedAt) > SUSPICION_MS);
  }

  #probeDisks(reachable: readonly ReachableMember[]): void {
    const suspects = reachable.filter(needsDiskProbe).map(({ name }) => name);
    if (this.#sampler?.hasSlowSessions === true) suspects.push(this.#sampler.name);
    for (const { member, status } of this.watchers)
      this.#disks.get(member.name)?.poll(suspects.includes(member.name), status?.executed);
  }

  #diskWaitOf(name: string): MemberObservation['diskWait'] {
    const wait = this.#disks.get(name)?.wait;
    if (wait === undefined) return undefined;
    const allowanceMs = this.#sampler?.name === name ? this.#hungCommits.allowanceMs : 0;
    return { ...wait, pendingMs: Math.max(0, wait.pendingMs - this.graceMs(name) - allowanceMs) };
  }

  #loadOf(name: string): MemberObservation['load'] {
    if (this.#sampler?.name !== name || this.#sampler.last === undefined) return undefined;
    const { load, at } = this.#sampler.last;
    const lessGrace = (ms: number): number => Math.max(0, ms - this.graceMs(name));
    const ageMs = lessGrace(this.#options.clock.now() - at);
    return { ...load, diskWaitMs: lessGrace(load.diskWaitMs), ageMs };
  }

  /** Whether a load sample from the last second shows that the member is overloaded. */
  #isBusy(name: string): boolean {
    const load = this.#loadOf(name);
    return load !== undefined && load.ageMs < SILENCE_MS && isBusy(load);
  }

  /** Records that a silent or stalled primary has been replaced. */
  recordTimeout(): void {
    this.#timeoutsAt = [...this.#recentTimeouts(), this.#options.clock.now()];
  }

  #recentTimeouts(): readonly number[] {
    return this.#timeoutsAt.filter((at) => at > this.#options.clock.now() - RECENT_MS);
  }

  /** Records that a member was promoted in this epoch, which makes data of earlier epochs stale. */
  knowEpoch(epoch: number): void {
    this.#lastEpoch = Math.max(this.#lastEpoch, epoch);
  }

  /** Call it while the other site accepts writes, which supersedes this site's promotions. */
  forgetEpoch(): void {
    this.#lastEpoch = 0;
  }

  get lastEpoch(): number {
    return this.#lastEpoch;
  }

  /** Ends all connections. */
  stop(): void {
    this.#cancel?.();
    this.#pace = 'active';
    this.#sampler?.stop();
    for (const watcher of this.watchers) watcher.stop();
    for (const inspector of this.#inspectors.values()) inspector.stop();
    for (const disk of this.#disks.values()) disk.stop();
  }

  /**
   * Reads the facts about a member that are too expensive for regular polls.
   * @throws Error if the member cannot be inspected
   */
  inspect(name: string, serverUuid: string): Promise<Inspection> {
    return (
      this.#inspectors.get(name)?.inspect(serverUuid) ??
      Promise.reject(new Error(`There is no member ${name}`))
    );
  }

  /**
   * Polls the named members now, or all by default, and waits until each has responded or failed.
   */
  async refresh(names?: readonly string[]): Promise<void> {
    const asked = this.watchers.filter(({ member }) => names?.includes(member.name) ?? true);
    await Promise.all(asked.map((watcher) => watcher.pollAfresh()));
  }

  /** Builds the input for a decision from the latest polls and the operator's running work. */
  observe({ work, switchover }: OperatorWork): ClusterObservation {
    const { platform, clock } = this.#options;
    const now = clock.now();
    this.#checkStandstill(now);
    if (this.#pace === 'standby' && !this.#options.isRelieved()) this.#wake();
    // A standby polls too seldom to tell a waiting commit from a hung one.
    if (this.#pace === 'standby') this.#hungCommits.forget();
    const members = this.known();
    const row = highestRow(members);
    if (row !== undefined && !isRowPending(row, members)) this.knowEpoch(row.epoch);
    const primary = servingPrimary(members);
    const stalled = this.#stalledPrimary(members, now);
    this.#stalledMs = stalled.ms;
    const stalledMs = Math.max(0, stalled.ms - this.commitGraceMs(stalled.name));
    const noticed = (what: keyof MemberNotice): readonly string[] =>
      platform.members.map(({ name }) => name).filter((name) => platform.notice(name)[what]);
    return {
      members: members.map((member) => ({
        ...member,
        work: work.get(member.name),
        load: this.#loadOf(member.name),
        stalledMs: member.name === stalled.name ? stalledMs : 0,
        commitWaitMs: member.name === primary?.name ? this.#hungCommits.waitingMs(now) : 0,
        errantMs: this.#errant.of(
          this.#watcherOf(member.name),
          this.#watcherOf(primary?.name),
          now,
        ),
      })),
      leaving: noticed('leaving'),
      outdated: noticed('outdated'),
      coldStartMs: this.#coldStartMs(members, now),
      recentTimeouts: this.#recentTimeouts().length,
      lastEpoch: this.#lastEpoch,
      initialized: platform.initialized(),
      switchover,
    };
  }

  /** Resumes the regular polls without waiting for the standby's next round. */
  #wake(): void {
    this.#leaveStandby();
    this.#cancel?.();
    this.#cancel = this.#options.clock.after(0, () => this.start());
  }

  /** All members with their last status, but without the durations that {@link observe} tracks. */
  known(): readonly MemberObservation[] {
    return this.watchers.map((watcher) => {
      const { name, host, port } = watcher.member;
      const syncProxy = this.syncProxy(name);
      return {
        name,
        address: { host, port },
        contact: watcher.contact(),
        status: withProxySync(watcher.status, syncProxy),
        syncProxy,
        diskWait: this.#diskWaitOf(name),
        stalledMs: 0,
        errantMs: 0,
        work: undefined,
        inspection: this.#inspectors.get(name)?.inspection,
        fileCheck: this.#inspectors.get(name)?.fileCheck,
      };
    });
  }

  /** How long ago each member last responded, ms. */
  lastContactMs(): ReadonlyMap<string, number> {
    return new Map(
      this.watchers.map(({ member, times }) => [
        member.name,
        this.#options.clock.now() - times.respondedAt,
      ]),
    );
  }

  /** The extra time to add to a member's timeouts because its recent responses were slow. */
  graceMs(name: string): number {
    return this.#watcherOf(name)?.latency.graceMs ?? 0;
  }

  /**
   * Returns the extra time to allow for a commit because members have been slow. A commit needs the
   * primary and one replica, so this is the larger {@link graceMs} of the primary and its fastest
   * replica.
   */
  commitGraceMs(primary: string): number {
    const replicas = this.watchers.filter(({ member }) => member.name !== primary);
    const [fastest = 0] = replicas.map(({ latency }) => latency.graceMs).toSorted((a, b) => a - b);
    return Math.max(this.graceMs(primary), fastest);
  }

  #coldStartMs(members: readonly MemberObservation[], now: number): number | undefined {
    const reachable = responding(members);
    const isCold = reachable.every(isClosed) && reachable.length >= quorum(members.length);
    this.#coldStartAt = isCold ? (this.#coldStartAt ?? now) : undefined;
    return this.#coldStartAt === undefined ? undefined : now - this.#coldStartAt;
  }

  #watcherOf(name: string | undefined): MemberWatcher | undefined {
    return this.watchers.find(({ member }) => member.name === name);
  }

  #isPrimarySilent(now: number): boolean {
    const isLate = (watcher: MemberWatcher | undefined): boolean =>
      watcher !== undefined && now - watcher.times.respondedAt > SUSPICION_MS;
    if (!this.watchers.some(isLate)) return false;
    const watcher = this.#watcherOf(lastPrimary(this.known())?.name);
    return isLate(watcher) && watcher?.contact().kind === 'silent';
  }

  /**
   * Discards the observations if the operator itself was stalled, since their timing is unreliable.
   */
  #checkStandstill(now: number): void {
    const lateMs = this.#standstill.check(now);
    if (lateMs === 0) return;
    this.#options.stoodStill(lateMs);
    // Ignore a short stall of the operator, or an operator that stalls often would keep discarding
    // its observations and never detect a failure. A stall is short if it takes less than half of
    // the margin (`graceMs`) in every member's timeouts.
    if (this.watchers.every(({ latency }) => 2 * lateMs < latency.graceMs)) return;
    this.#discardObservations();
  }

  #discardObservations(): void {
    for (const watcher of this.watchers) watcher.discard();
    this.#errant.forgetAll();
    this.#hungCommits.forget();
  }

  /**
   * Returns how long commits have been hanging on the latest primary. Uses the primary's status, or
   * {@link HungDisk} while the primary does not respond.
   */
  #stalledPrimary(members: readonly MemberObservation[], now: number): Stall {
    const primary = lastPrimary(members);
    const watcher = this.#watcherOf(primary?.name);
    if (primary === undefined || watcher === undefined) return { name: '', ms: 0 };
    const { name } = primary;
    const { respondedAt } = watcher.times;
    const received = members.flatMap((member) =>
      member.name === name || member.status === undefined ? [] : [member.status.received],
    );
    const replicas = responding(members)
      .filter((member) => member.name !== name)
      .map(({ status }) => status);
    const isDdlAdvancing = this.#disks.get(name)?.isDdlAdvancing === true;
    const stalledMs = this.#hungCommits.lastingMs(primary, { now, isDdlAdvancing, replicas });
    // HungDisk diagnoses a hung disk only if the primary is known to be reachable. The usual
    // evidence is a recent login by the operator. But the operator's poll of a busy primary keeps
    // waiting on one connection, without logging in again. So a recent response to the operator's
    // load sampling also counts as evidence.
    const sampledAt = this.#sampler?.name === name ? (this.#sampler.last?.at ?? 0) : 0;
    const isSampled = sampledAt > Math.max(respondedAt + SILENCE_MS, watcher.openedAt ?? 0);
    const hungMs = this.#hungDisk.lastingMs({
      primary: name,
      respondedAt,
      hungAt: Math.min(respondedAt, now - stalledMs),
      openedAt: isSampled ? sampledAt : watcher.openedAt,
      received,
      now,
    });
    if (primary.contact.kind === 'silent') {
      return { name, ms: Math.max(0, hungMs - this.#hungCommits.allowanceMs) };
    }
    return { name, ms: servingPrimary(members) === undefined ? 0 : stalledMs };
  }
}
