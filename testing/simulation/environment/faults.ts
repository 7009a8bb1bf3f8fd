import { discard, keep } from '../../../operator/data-commands.ts';
import type { ModelMember, SimulatedSystem } from '../model.ts';
import { declareGtids, receiveStaleAck, resetGtids, writeUnlogged } from '../mysql/bypass.ts';
import { emptyDisk } from '../mysql/disk.ts';
import { fullDisks } from '../mysql/full-disk.ts';
import { diskHungAt, hangTable } from '../mysql/hung-files.ts';
import { beginLongWriter } from '../mysql/long-writer.ts';
import { beginLoad } from '../mysql/overload.ts';
import { SYNC_MS } from '../mysql/sync-proxy.ts';
import {
  describeFault,
  type Fault,
  type FaultKind,
  type Schedule,
  type SiteFaultKind,
  type Trigger,
} from '../schedule.ts';
import { HOST } from './network.ts';
import type { SimulatedOperator } from './operators.ts';
import type { Process } from './timeline.ts';

/** The size of a clock jump: one hour. */
const JUMP_MS = 3_600_000;
/** The range of the time that a lagging member needs to apply one transaction. */
const LAG_MS = [50, 1500] as const;
/** The range of the duration of a slow proxy's syncs. */
const SLOW_SYNC_MS = [100, 1500] as const;
const STOP_TIMEOUT_MS = 20_000;
const SLOW_MS = 50;
const LEASE_LOST_MS = 3000;
const OPERATORS = [HOST.operators, HOST.operators + 1];
const OUTSIDE = [...OPERATORS, HOST.clients, HOST.peer];

const isOfSites = (kind: FaultKind): kind is SiteFaultKind => /^(?:link|site)-/.test(kind);

/** The member and operator that a fault targets. */
interface FaultSite {
  readonly member: ModelMember;
  readonly operator: SimulatedOperator | undefined;
}

/**
 * Injects a schedule's faults, either at their time or when an operator sends a given statement.
 */
export class Faults {
  readonly #system: SimulatedSystem;
  readonly #operators: readonly SimulatedOperator[];
  readonly #slowSyncMs: number | undefined;
  readonly #onSites: ((fault: Fault) => void) | undefined;
  /** Faults that wait for a trigger statement, with the number of matches still needed. */
  readonly #waiting: { readonly fault: Fault; readonly on: Trigger; left: number }[] = [];

  /** @param onSites injects the faults that need two sites */
  constructor(
    system: SimulatedSystem,
    operators: readonly SimulatedOperator[],
    { faults, slowSyncMs }: Schedule,
    onSites?: (fault: Fault) => void,
  ) {
    this.#onSites = onSites;
    this.#slowSyncMs = slowSyncMs;
    this.#system = system;
    this.#operators = operators;
    for (const fault of faults) {
      const { on } = fault;
      if (on !== undefined) this.#waiting.push({ fault, on, left: on.nth });
      else system.timeline.after(fault.at, () => this.#happen(fault, undefined));
    }
  }

  /**
   * Injects the faults that are scheduled to trigger on a statement that matches `sql`. Called just
   * before each statement from an operator takes effect on a member.
   */
  statement(member: ModelMember, host: number, sql: string): void {
    const { now } = this.#system.timeline;
    const awaited = this.#waiting.filter(
      ({ fault, on }) => now >= fault.at && sql.includes(on.statement),
    );
    for (const waiting of awaited) {
      const { fault, on } = waiting;
      waiting.left -= 1;
      if (waiting.left > 0) continue;
      this.#waiting.splice(this.#waiting.indexOf(waiting), 1);
      const place = { member, operator: this.#operators.find((one) => one.host === host) };
      if (on.when === 'before') this.#happen(fault, place);
      else this.#system.timeline.after(0, () => this.#happen(fault, place));
    }
  }

  /** Ends the active faults, and cancels the faults that are still waiting for a statement. */
  heal(): void {
    this.#waiting.length = 0;
    const { network, members, timeline } = this.#system;
    network.healAll();
    for (const member of members) {
      member.diskResumes();
      member.applyMs = 1;
      const { proxy } = member;
      proxy.syncMs = SYNC_MS;
      proxy.downUntil = proxy.silentUntil = proxy.failsUntil = 0;
      timeline.resume(proxy.process);
      if (member.mysqld !== undefined) timeline.resume(member.mysqld.process);
    }
    for (const operator of this.#operators) {
      operator.resume();
      operator.start();
    }
  }

  #happen(fault: Fault, there: FaultSite | undefined): void {
    const member = this.#member(fault, there?.member);
    this.#system.history?.note('fault', describeFault(fault));
    this.#system.timeline.unsettled = true;
    const operator = fault.operator === 'there' ? there?.operator : this.#operators[fault.operator];
    if (isOfSites(fault.kind)) this.#onSites?.(fault);
    else this.#acts[fault.kind]({ member, operator, forMs: fault.forMs });
  }

  readonly #acts: Readonly<
    Record<
      Exclude<FaultKind, SiteFaultKind>,
      (blow: FaultSite & { readonly forMs: number }) => void
    >
  > = {
    kill: ({ member, forMs }) => this.#down(member, forMs, 'process'),
    power: ({ member, forMs }) => this.#down(member, forMs, 'machine'),
    stop: ({ member, forMs }) => this.#stop(member, forMs),
    freeze: ({ member, forMs }) => this.#freeze(member.mysqld?.process, forMs),
    outage: ({ forMs }) => this.#all(forMs, 'process'),
    blackout: ({ forMs }) => this.#all(forMs, 'machine'),
    isolate: ({ member, forMs }) => this.#cut(forMs, this.#around(member, OUTSIDE)),
    'isolate-from-members': ({ member, forMs }) => this.#cut(forMs, this.#around(member, [])),
    'isolate-from-operators': ({ member, forMs }) =>
      this.#cut(
        forMs,
        OPERATORS.map((one) => [one, member.index]),
      ),
    mute: ({ member, forMs }) =>
      this.#cut(
        forMs,
        this.#around(member, OUTSIDE).map(([other, self]) => [self, other]),
        'one way',
      ),
    busy: ({ forMs }) => beginLoad(this.#system, 'busy', forMs),
    overload: ({ forMs }) => beginLoad(this.#system, 'overload', forMs),
    starvation: ({ forMs }) => beginLoad(this.#system, 'starvation', forMs),
    'disk-hangs': ({ member, forMs }) => {
      diskHungAt.set(member, this.#system.timeline.now);
      member.diskHangs = true;
      this.#later(forMs, () => member.diskResumes());
    },
    'long-writer': ({ member, forMs }) => beginLongWriter(member.mysqld, forMs),
    'reads-hang': ({ member, forMs }) => this.#later(forMs, hangTable(member, 'read')),
    'flushes-hang': ({ member, forMs }) => this.#later(forMs, hangTable(member, 'flush')),
    'truncate-hangs': ({ member, forMs }) => this.#later(forMs, hangTable(member, 'truncate')),
    'table-locked': ({ member, forMs }) => this.#later(forMs, hangTable(member, 'lock')),
    'commits-stall': ({ member, forMs }) => {
      member.commitsStall = true;
      this.#later(forMs, () => {
        member.commitsStall = false;
        member.mysqld?.release();
      });
    },
    'lose-disk': ({ member, forMs }) => this.#loseDisk(member, forMs),
    'lose-replicas': ({ forMs }) => {
      const primary = this.#primary();
      for (const member of this.#system.members) member.purge();
      for (const member of this.#system.members)
        if (member !== primary) this.#loseDisk(member, forMs);
    },
    'clock-jump': ({ member }) =>
      (member.clockJump = {
        at: this.#system.timeline.now,
        by: this.#system.random.chance(0.5) ? JUMP_MS : -JUMP_MS,
      }),
    'applier-breaks': ({ member }) => (member.disk.isBroken = true),
    'applier-deadlocks': ({ member }) => (member.disk.isLocked = true),
    'applier-crashes': ({ member }) => (member.disk.isCrashing = true),
    'applier-crashes-early': ({ member: { disk } }) => (disk.isCrashing = disk.crashesEarly = true),
    'disk-full': ({ member, forMs }) => {
      fullDisks.set(member, this.#system.timeline.now);
      this.#later(forMs, () => fullDisks.delete(member));
    },
    lag: ({ member, forMs }) => {
      member.applyMs = this.#system.random.spread(...LAG_MS);
      this.#later(forMs, () => (member.applyMs = 1));
    },
    purge: () => this.#system.members.forEach((one) => one.purge()),
    'slow-network': ({ forMs }) => {
      this.#system.network.slowness = SLOW_MS;
      this.#later(forMs, () => (this.#system.network.slowness = 0));
    },
    'proxy-kill': ({ member: { proxy }, forMs }) => {
      proxy.downUntil = this.#system.timeline.now + forMs;
      proxy.end('process');
    },
    'proxy-freeze': ({ member: { proxy }, forMs }) => {
      proxy.silentUntil = this.#system.timeline.now + forMs;
      this.#freeze(proxy.process, forMs);
    },
    'proxy-stall': ({ member, forMs }) => this.#freeze(member.proxy.process, forMs),
    'proxy-slow': ({ member: { proxy }, forMs }) => {
      proxy.syncMs = this.#slowSyncMs ?? this.#system.random.spread(...SLOW_SYNC_MS);
      this.#later(forMs, () => (proxy.syncMs = SYNC_MS));
    },
    'sync-fails': ({ member, forMs }) =>
      (member.proxy.failsUntil = this.#system.timeline.now + forMs),
    'operator-kill': ({ operator, forMs }) => {
      operator?.kill();
      this.#later(forMs, () => operator?.start());
    },
    'operator-pause': ({ operator, forMs }) => {
      operator?.pause();
      this.#later(forMs, () => operator?.resume());
    },
    'operator-isolate': ({ operator, forMs }) =>
      this.#cut(
        forMs,
        operator === undefined
          ? []
          : this.#system.members.map(({ index }) => [operator.host, index]),
      ),
    'lease-lost': () => (this.#system.lease.lostUntil = this.#system.timeline.now + LEASE_LOST_MS),
    switchover: () => this.#operators.forEach((one) => one.requestSwitchover()),
    'forced-switchover': () => this.#operators.forEach((one) => one.requestSwitchover(true)),
    'unlogged-write': ({ member }) => writeUnlogged(member),
    'declare-gtids': ({ member }) => declareGtids(member),
    'reset-gtids': ({ member }) => resetGtids(member),
    'stale-ack': ({ member }) => receiveStaleAck(member),
    'keep-data': ({ member, operator }) => {
      this.#system.checks.unlogged = 'kept';
      operator?.decideOnData(keep, member.name);
    },
    'discard-data': ({ member, operator }) => {
      this.#system.checks.unlogged = 'discarded';
      operator?.decideOnData(discard, member.name);
    },
  };

  /** Lists the network links to `member` from the other members and from the `outside` hosts. */
  #around(member: ModelMember, outside: readonly number[]): readonly (readonly [number, number])[] {
    return [
      ...this.#system.members.filter((one) => one !== member).map(({ index }) => index),
      ...outside,
    ].map((one) => [one, member.index] as const);
  }

  #later(forMs: number, call: () => void): void {
    this.#system.timeline.after(forMs, call);
  }

  #member({ target }: Fault, there: ModelMember | undefined): ModelMember {
    const { members } = this.#system;
    const primary = this.#primary();
    const replicas = members.filter((one) => one !== primary);
    const found = {
      primary,
      replica: replicas[0],
      'other-replica': replicas[1],
      there,
      0: members[0],
      1: members[1],
      2: members[2],
    }[target];
    if (found === undefined) throw new Error(`There is no member that is ${target}.`);
    return found;
  }

  /** Returns the member that accepts writes, or the first member if none does. */
  #primary(): ModelMember | undefined {
    const { members } = this.#system;
    return members.find(({ mysqld }) => mysqld?.isOpen === true) ?? members[0];
  }

  #loseDisk(member: ModelMember, forMs: number): void {
    this.#down(member, forMs, 'process');
    member.proxy.end('process');
    for (const transaction of [...member.disk.log, ...member.disk.relay])
      transaction.lostAt = this.#system.timeline.now;
    member.replaceData(emptyDisk());
    member.lostDiskAt = this.#system.timeline.now;
  }

  #down(member: ModelMember, forMs: number, how: 'process' | 'machine'): void {
    member.downUntil = Math.max(member.downUntil, this.#system.timeline.now + forMs);
    member.end(how);
  }

  #all(forMs: number, how: 'process' | 'machine'): void {
    for (const member of this.#system.members)
      this.#down(member, forMs * this.#system.random.between(0.2, 1), how);
  }

  /** Stops mysqld as the supervisor does: offline_mode first, then SIGTERM, and finally SIGKILL. */
  #stop(member: ModelMember, forMs: number): void {
    const { mysqld } = member;
    if (mysqld === undefined || mysqld.process.pausedAt !== undefined) return;
    member.downUntil = Math.max(member.downUntil, this.#system.timeline.now + forMs);
    mysqld.offline = true;
    mysqld.closeOffline();
    this.#system.timeline.after(
      this.#system.random.between(1, 30),
      () => mysqld.stop(),
      mysqld.process,
    );
    this.#system.timeline.after(STOP_TIMEOUT_MS, () => member.end('process'), mysqld.process);
  }

  #freeze(process: Process | undefined, forMs: number): void {
    if (process === undefined) return;
    this.#system.timeline.pause(process);
    this.#system.timeline.after(forMs, () => this.#system.timeline.resume(process));
  }

  #cut(
    forMs: number,
    pairs: readonly (readonly [number, number])[],
    how: 'both ways' | 'one way' = 'both ways',
  ): void {
    const { network, timeline } = this.#system;
    const ways =
      how === 'one way'
        ? pairs
        : pairs.flatMap(
            ([a, b]) =>
              [
                [a, b],
                [b, a],
              ] as const,
          );
    for (const [from, to] of ways) network.cut(from, to);
    timeline.after(forMs, () => {
      for (const [from, to] of ways) network.heal(from, to);
    });
  }
}
