import { isSameLineage } from '../../common/mysql/lineage.ts';
import { quorum } from '../../common/mysql/members.ts';
import { Random } from '../../drills/random.ts';
import { errantPromiserOf } from '../../operator/mysql/status/status.ts';
import { Clients } from './environment/clients.ts';
import { Faults } from './environment/faults.ts';
import { startGateways } from './environment/gateways.ts';
import { N } from './environment/network.ts';
import { SimulatedOperator } from './environment/operators.ts';
import { newSystem, type Tell } from './environment/simulated-system.ts';
import type { ModelMember, SimulatedSystem } from './model.ts';
import { isRejected } from './mysql/applier.ts';
import { type Disk, lateWrite } from './mysql/disk.ts';
import { describe, type Transaction } from './mysql/transaction.ts';
import { type Schedule, HEALED_MS } from './schedule.ts';
import { TwoSites } from './sites/run.ts';
import { Violation, type Rule } from './violation.ts';

/** After all faults have ended, writes must resume and members must converge within these times. */
const RESUME_MS = 40_000;
const EQUAL_MS = 150_000;
const POLL_MS = 100;
/** The interval at which the simulated administrator retries `--accept-loss`. */
const ACCEPT_LOSS_RETRY_MS = 5000;
/**
 * If writes have not resumed this long after the last fault, the operator is assumed to be refusing
 * a failover until an administrator acts.
 */
const REFUSED_MS = 20_000;
/** The minimum simulated duration of a run. */
const LEAST_MS = 30_000;

/** The result of running a schedule. */
export interface Outcome {
  /** Undefined if no invariant was violated. */
  readonly violation:
    | {
        readonly rule: Rule;
        readonly message: string;
        readonly at: number;
      }
    | undefined;
  /**
   * Whether disk losses left no quorum, so that the operator waited for an administrator instead of
   * reinitializing the cluster.
   */
  readonly refused: boolean;
  /** The simulated duration of the run. */
  readonly simulatedMs: number;
}

const contentsOf = (member: ModelMember): string =>
  `${member.name} ${member.isUp ? 'has' : 'is down with'} ${member.contents()}`;

/**
 * Runs one schedule synchronously, from the cluster's bootstrap to the final checks. Must not be
 * called from a promise callback.
 */
export function run(schedule: Schedule, tell?: Tell): Outcome {
  const simulation = new (schedule.standby ? TwoSites : Simulation)(schedule, tell);
  try {
    return simulation.run();
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    const { now } = simulation.system.timeline;
    const violation = { rule: error.rule, message: error.message, at: now };
    return { violation, refused: false, simulatedMs: now };
  }
}

/**
 * Runs a task from a timer callback, because the simulation must not start inside a promise
 * callback.
 */
export const outside = <T>(task: () => T): Promise<T> =>
  new Promise((resolve, reject) => {
    setImmediate(() => {
      try {
        resolve(task());
      } catch (error) {
        reject(error);
      }
    });
  });

/** The simulated time by which all members have started. */
const STARTED_MS = 2000;

function configureDurability(member: ModelMember, { durability }: Schedule): void {
  if (durability === undefined) return;
  member.durability = durability === 'to-received' ? 'synced' : 'received';
  member.system.timeline.after(STARTED_MS, () => {
    member.durability = durability === 'to-synced' ? 'synced' : 'received';
  });
}

/** Whether a replica leaves its syncs to its proxy, if it has a proxy and needs syncs. */
function hasIntendedRoute({ mysqld, disk, isForgetful, proxy }: ModelMember): boolean {
  if (mysqld === undefined) return false;
  // The operator does not optimize a member whose settings an administrator must correct.
  if (mysqld.isOpen || isForgetful) return true;
  const { durability, syncPeriod, receiver } = mysqld.replication;
  const isProxied = disk.source?.proxy !== undefined;
  return (
    receiver === 'on' &&
    (durability === 'received' || !proxy.isDeployed ? !isProxied : isProxied && syncPeriod === 0)
  );
}

/** One simulation run: the system, with its operators, clients and faults. */
export class Simulation {
  readonly system: SimulatedSystem;
  readonly clients: Clients;
  readonly operators: readonly SimulatedOperator[];
  readonly #faults: Faults;
  readonly #gapMs: number;
  readonly #failovers: number;
  readonly #losesDisks: boolean;
  readonly #mayClone: boolean;

  constructor(schedule: Schedule, tell: Tell | undefined) {
    this.#losesDisks = schedule.faults.some(
      ({ kind }) => kind === 'lose-disk' || kind === 'lose-replicas',
    );
    this.#mayClone = schedule.rewind !== 'required';
    this.#gapMs = schedule.gapMs ?? Infinity;
    this.#failovers = schedule.failovers ?? Infinity;
    const { seed, lease, clones = Infinity } = schedule;
    let cloned = 0;
    this.system = newSystem({
      seed,
      hasLease: lease,
      tell,
      initialized: false,
      watchStatement: (member, session, sql) => {
        if (sql.startsWith('CLONE ') && (cloned += 1) > clones)
          throw new Violation('a clone is not repeated', `${member.name} gets CLONE ${cloned}`);
        this.#faults.statement(member, session.toPeer.to, sql);
      },
    });
    const { timeline, random, members } = this.system;
    for (const member of members) {
      member.isForgetful = member.index === schedule.forgetful;
      if (schedule.older?.includes(member.index) === true) member.version = '8.4.2';
      member.rewinds = schedule.rewind !== 'unsupported';
      member.getsIncomplete = schedule.incomplete ?? false;
      member.proxy.isDeployed = schedule.withoutProxy?.includes(member.index) !== true;
      member.relayLogSize = schedule.relayLogSize ?? Infinity;
      configureDurability(member, schedule);
      member.startSoon();
    }
    const operators = Array.from(
      { length: schedule.operators },
      (_, index) => new SimulatedOperator(this.system, index),
    );
    this.operators = operators;
    for (const operator of operators)
      timeline.after(random.between(0, 500), () => operator.start());
    this.clients = new Clients(this.system, new Random(seed, 3), schedule.load);
    if (schedule.gateways === true) startGateways(this.system);
    this.#faults = new Faults(this.system, operators, schedule);
    if (schedule.slowSyncMs !== undefined) this.#checkNotErrant();
  }

  /** A slow replica applies commits that the primary has not finished, which are not errant. */
  #checkNotErrant(): void {
    const isFirstEpoch = this.system.members.every(({ disk }) => disk.row?.epoch === 1);
    for (const { loop } of this.operators) {
      const reason = loop?.decided?.reason ?? '';
      if (isFirstEpoch && reason.includes('errant'))
        throw new Violation('overload is not failure', reason);
    }
    this.system.timeline.after(5, () => this.#checkNotErrant());
  }

  #checkFailovers(): void {
    const count = Math.max(...this.system.members.map(({ disk }) => disk.row?.epoch ?? 0)) - 1;
    if (count <= this.#failovers) return;
    const message = `there were ${count} failovers, and ${this.#failovers} are allowed`;
    throw new Violation('overload is not failure', message);
  }

  run(): Outcome {
    const { timeline, history } = this.system;
    this.#runUntil(HEALED_MS);
    this.#checkFailovers();
    if (this.clients.gapMs() > this.#gapMs)
      throw new Violation(
        'writes resume',
        `no write succeeded for ${Math.round(this.clients.gapMs())} ms, and ${this.#gapMs} are ` +
          'allowed',
      );
    history?.note('fault', 'all faults have ended');
    this.#faults.heal();
    // If disks were lost, bring all members to one MySQL version first, because CLONE needs a donor
    // of the same release series. If no disk was lost, writes must resume even with mixed versions.
    if (this.#losesDisks) this.#finishUpgrade();
    const healed = timeline.now;
    this.#until(
      {
        ms: RESUME_MS,
        rule: 'writes resume',
        what: `no write has succeeded within ${RESUME_MS / 1000} s after the last fault`,
      },
      () => this.clients.lastBegun > healed || this.#isRefused(healed),
    );
    if (this.clients.lastBegun <= healed) return this.#withPerson(healed);
    this.clients.stopped = true;
    this.#finishUpgrade();
    this.#until(
      {
        ms: EQUAL_MS,
        rule: 'all members converge',
        what: `the members are not equal ${EQUAL_MS / 1000} s after the last fault`,
      },
      () => this.#isWhole(),
    );
    this.#until(
      {
        ms: EQUAL_MS,
        rule: 'replicas return to their proxies',
        what: 'a replica has the wrong route',
      },
      () => this.system.members.every(hasIntendedRoute),
    );
    this.#runUntil(LEAST_MS);
    const cloned = this.system.members.find(({ disk }) => disk.base.length > 0);
    if (cloned !== undefined && !this.#mayClone)
      throw new Violation('an old primary needs no clone', `${cloned.name} was re-seeded`);
    return this.outcome(undefined);
  }

  /**
   * Simulates the administrator after the operator has refused a failover. If a running member has
   * all data that clients have seen, forces a failover with `--accept-loss`, and checks that writes
   * resume.
   */
  #withPerson(healed: number): Outcome {
    const { members, checks, timeline } = this.system;
    const refused = { ...this.outcome(undefined), refused: true };
    if (
      !members.some(
        ({ mysqld, disk }) =>
          mysqld !== undefined && checks.kept.every((one) => disk.content.has(one)),
      )
    )
      return refused;
    checks.lossAccepted = true;
    const tryAcceptLoss = (): void => {
      if (this.clients.lastBegun > healed) return;
      for (const operator of this.operators) operator.acceptLoss();
      timeline.after(ACCEPT_LOSS_RETRY_MS, tryAcceptLoss);
    };
    tryAcceptLoss();
    this.#until(
      {
        ms: RESUME_MS,
        rule: 'writes resume',
        what:
          'an administrator accepted data loss, but no write has succeeded within ' +
          `${RESUME_MS / 1000} s`,
      },
      () => this.clients.lastBegun > healed,
    );
    return refused;
  }

  #finishUpgrade(): void {
    for (const member of this.system.members) member.version = '9.7.4';
  }

  outcome(violation: Outcome['violation']): Outcome {
    return { violation, refused: false, simulatedMs: this.system.timeline.now };
  }

  /**
   * Whether the operator is right to still refuse a failover long after the last fault. A refusal
   * is right only if disks were lost and too few usable members remain for a quorum. For example, a
   * member is unusable if it cannot apply its relay log, unless each transaction in that log is
   * already applied on some member.
   */
  #isRefused(healed: number): boolean {
    const { members, timeline, checks } = this.system;
    const applied = (one: Transaction): boolean =>
      members.some(({ disk }) => disk.content.has(one));
    // Detects an old primary that resumed after all members with newer data lost their disks.
    const isOld = ({ content, row }: Disk): boolean =>
      (row?.epoch ?? 0) < checks.newestWritten || checks.kept.some((one) => !content.has(one));
    // A member with errant transactions cannot be elected, but can still count toward the quorum.
    // It counts only if the primary named in its copy of the epoch table still has its data.
    const hasPromised = ({ promise, uuid, row }: Disk): boolean =>
      isSameLineage(promise?.user ?? '', uuid) ||
      (promise?.user === errantPromiserOf(uuid) &&
        members.some(({ disk }) => disk.uuid === row?.serverUuid));
    const cannotApply = (disk: Disk): boolean =>
      disk.relay.some((one) => !disk.content.has(one) && isRejected(one, disk));
    const counting = members.filter(
      ({ disk, isForgetful }) =>
        hasPromised(disk) && !isForgetful && !(cannotApply(disk) && !disk.relay.every(applied)),
    );
    const isWitness = ({ disk: { promise }, mysqld }: ModelMember): boolean =>
      (mysqld?.replication.syncPeriod ?? 1) > 1 ||
      ['', ...counting.map(({ name }) => name)].includes(promise?.guarantor ?? '');
    return (
      this.#losesDisks &&
      timeline.now > healed + REFUSED_MS &&
      counting.filter(isWitness).length < quorum(N) &&
      members.every(({ mysqld, disk }) => mysqld?.isOpen !== true || isOld(disk))
    );
  }

  #runUntil(time: number): void {
    const { timeline } = this.system;
    while (timeline.step(time));
  }

  #until(
    { ms, rule, what }: { readonly ms: number; readonly rule: Rule; readonly what: string },
    holds: () => boolean,
  ): void {
    const limit = this.system.timeline.now + ms;
    while (!holds()) {
      if (this.system.timeline.now >= limit)
        throw new Violation(rule, `${what}: ${this.system.members.map(contentsOf).join('; ')}`);
      this.#runUntil(this.system.timeline.now + POLL_MS);
    }
  }

  /**
   * Whether the cluster has converged: one primary, whose replicas serve reads and have its GTIDs.
   */
  #isWhole(): boolean {
    const { members, addresses, checks } = this.system;
    const [primary, ...more] = members.filter(({ mysqld }) => mysqld?.isOpen === true);
    if (primary?.mysqld === undefined || more.length > 0 || primary.mysqld.hung.length > 0)
      return false;
    const host = addresses[primary.index]?.host;
    const others = members.filter((one) => one !== primary);
    const follow = others.every(
      ({ disk, mysqld }) =>
        mysqld?.offline === false &&
        mysqld.replication.receiver === 'on' &&
        mysqld.replication.applier.running &&
        disk.source?.host === host &&
        disk.executed.text === primary.disk.executed.text,
    );
    const isDecided =
      checks.unlogged === 'undecided' ||
      members.every(({ disk }) => disk.hasUnlogged === (checks.unlogged === 'kept'));
    if (!follow || !isDecided) return false;
    for (const { name, disk } of members) {
      const late = lateWrite(disk);
      if (late !== undefined)
        throw new Violation(
          'a deposed primary has no effect',
          `${name} applied ${describe(late)} out of order`,
        );
      const missing = checks.kept.find((one) => !disk.content.has(one));
      if (missing !== undefined)
        throw new Violation(
          'all members converge',
          `${name} has the same GTIDs as the others, and lacks ${missing.key ?? missing.kind}`,
        );
    }
    return true;
  }
}
