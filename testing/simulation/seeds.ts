import { Random, weighted } from '../../drills/random.ts';
import { DURABILITY } from './scenarios/durability.ts';
import { RESEEDS } from './scenarios/reseed.ts';
import { BYPASSES, SCENARIOS } from './scenarios/scenarios.ts';
import {
  HEALED_MS,
  type Fault,
  type FaultKind,
  type Schedule,
  type Target,
  type Trigger,
} from './schedule.ts';

/** The earliest and latest start time of a fault. */
const FIRST_MS = 2500;
const LAST_MS = 20_000;

/**
 * When a scripted scenario is varied at random, its limit on write downtime (`gapMs`) is kept only
 * if the limit is at least this long. Shorter limits hold only with the scenario's original timing.
 */
const LONG_GAP_MS = 10_000;

/** The share of schedules that are variations of a scripted scenario. */
const NEAR = 0.3;

const KINDS: readonly FaultKind[] = weighted([
  ['kill', 12],
  ['power', 5],
  ['stop', 5],
  ['freeze', 6],
  ['outage', 2],
  ['blackout', 1],
  ['isolate', 4],
  ['isolate-from-members', 3],
  ['isolate-from-operators', 2],
  ['mute', 2],
  ['disk-hangs', 3],
  ['lose-disk', 1],
  ['lose-replicas', 1],
  ['clock-jump', 1],
  ['applier-breaks', 2],
  ['lag', 5],
  ['purge', 1],
  ['slow-network', 1],
  ['proxy-kill', 4],
  ['proxy-freeze', 3],
  ['proxy-stall', 2],
  ['proxy-slow', 3],
  ['sync-fails', 3],
  ['operator-kill', 4],
  ['operator-pause', 5],
  ['operator-isolate', 2],
  ['lease-lost', 1],
  ['switchover', 4],
]);

/** Substrings of the operator statements at which a second fault is most dangerous. */
const STATEMENTS = [
  'STOP REPLICA IO_THREAD',
  "SOURCE_HOST = 'fenced.invalid'",
  "FOR CHANNEL 'epoch'",
  'read_only = ON, GLOBAL super_read_only = OFF',
  'rpl_semi_sync_source_enabled = ON',
  'INSERT INTO',
  'read_only = OFF',
  'read_only = OFF, GLOBAL offline',
  'SOURCE_HOST = ?',
  'START REPLICA',
  'offline_mode = ON',
  'offline_mode = OFF',
  'rpl_semi_sync_source_enabled = OFF',
  'super_read_only = ON',
  'sync_relay_log',
  'FLUSH LOCAL RELAY LOGS',
  'CLONE',
  'RESTART',
  'holdfast_rewind_order',
  'innodb_buffer_pool_dump_now',
  "SOURCE_USER = 'wiped'",
] as const;

/** The share of schedules in which replicas are left with incomplete transactions. */
const INCOMPLETE = 0.25;
/** The shares of schedules with members that have no sync proxy, and with tiny relay logs. */
const WITHOUT_PROXY = 0.1;
const ROTATING = 0.15;
/** The share of schedules in which gateways read from the primary. */
const WITH_GATEWAYS = 0.05;
/** The share of schedules in which clients do not retry failed writes. */
const NO_RETRIES = 0.3;
/**
 * The fraction of fault schedules that disable the rewind, which drops a failed primary's
 * unacknowledged commits. Those schedules exercise the alternative repair: demoting the old primary
 * and replacing its data with a clone.
 */
const NO_REWINDS = 0.25;
/**
 * `RECEIVED` is the fraction of fault schedules that use `mysql.durability: received`. Among those
 * schedules, `NEAR_DURABILITY` is the fraction that are variations of a scripted durability
 * scenario.
 */
const RECEIVED = 0.3;
const NEAR_DURABILITY = 0.15;

/**
 * The scripted scenarios from which random variations are generated. Scenarios in which the cluster
 * cannot recover automatically are excluded.
 */
const PATTERNS = SCENARIOS
  // Exclude scenarios in which the MySQL root user bypasses replication. Recovery from those needs
  // an administrator to act at the right moment, and an added random fault would upset that timing.
  .filter((scenario) => scenario.ends !== 'refused' && !BYPASSES.includes(scenario))
  .filter((scenario) => !RESEEDS.includes(scenario) && !DURABILITY.includes(scenario))
  .map(({ schedule }) => schedule)
  // Exclude scenarios with a busy primary, whose pass criteria hold only with their exact timing.
  .filter(({ faults }) => faults.every(({ kind }) => kind !== 'busy'))
  // Exclude scenarios with a stale semisync acknowledgment. That fault lets commits succeed without
  // being replicated, so a different timing could lose those commits.
  .filter(({ faults }) => faults.every(({ kind }) => kind !== 'stale-ack'));

/** Generates the schedules for `count` consecutive seeds. */
export function* seededSchedules(first: number, count: number): Generator<Schedule> {
  for (let seed = first; seed < first + count; seed += 1) yield seededSchedule(seed);
}

/**
 * Deterministically generates a schedule of one to four faults, sometimes by varying a scenario.
 */
export function seededSchedule(seed: number): Schedule {
  const random = new Random(seed, 5);
  const schedule = syncedSchedule(seed);
  if (schedule.gapMs !== undefined || !random.chance(RECEIVED)) return schedule;
  if (random.chance(NEAR_DURABILITY)) return near(random.pick(DURABILITY).schedule, seed, random);
  const durability = random.pick(['received', 'received', 'to-received', 'to-synced'] as const);
  return { ...schedule, durability };
}

function syncedSchedule(seed: number): Schedule {
  const random = new Random(seed, 1);
  const schedule = random.chance(NEAR)
    ? near(random.pick(PATTERNS), seed, random)
    : anySchedule(seed, random);
  // Do not vary a fault schedule that has a limit on write downtime (`gapMs`), because the random
  // changes below could push the downtime over that limit.
  if (schedule.gapMs !== undefined) return schedule;
  return {
    ...schedule,
    ...(random.chance(INCOMPLETE) && { incomplete: true }),
    load: { ...schedule.load, retries: !random.chance(NO_RETRIES) },
    ...(random.chance(NO_REWINDS) && { rewind: 'unsupported' }),
    ...(random.chance(WITHOUT_PROXY) && {
      withoutProxy: random.pick([[0], [1], [0, 1], [0, 1, 2]]),
    }),
    ...(random.chance(ROTATING) && { relayLogSize: random.whole(2, 6) }),
    ...(random.chance(WITH_GATEWAYS) && { gateways: true }),
  };
}

/** Varies a scenario's timing, and sometimes adds one more fault. */
function near(pattern: Schedule, seed: number, random: Random): Schedule {
  const faults = pattern.faults.map((fault) => {
    const at =
      fault.on === undefined
        ? Math.min(LAST_MS, Math.max(FIRST_MS, fault.at + random.between(-200, 200)))
        : fault.at - 300;
    return {
      ...fault,
      at: Math.round(at),
      forMs: Math.round(Math.min(HEALED_MS - 1000 - at, fault.forMs * random.spread(0.4, 1.3))),
    };
  });
  const more =
    random.chance(0.3) && faults.length < 4 && !faults.some(isRuinous)
      ? [
          randomFault(random, {
            at: random.between(4000, 12_000),
            isFirst: false,
            kinds: ['kill', 'freeze', 'operator-pause'],
          }),
        ]
      : [];
  const operators = random.chance(0.3) ? 2 : pattern.operators;
  const { gapMs, rewind: _, failovers: __, ...rest } = pattern;
  const same =
    gapMs !== undefined && gapMs >= LONG_GAP_MS && more.length === 0 ? { ...rest, gapMs } : rest;
  return {
    ...same,
    seed,
    operators,
    lease: operators === 2 && (pattern.lease || random.chance(0.5)),
    load: { writers: random.whole(1, 2), pauseMs: random.spread(120, 900) },
    faults: [...faults, ...more],
  };
}

function anySchedule(seed: number, random: Random): Schedule {
  const count = random.pick([1, 2, 2, 3, 3, 4]);
  const first = random.between(FIRST_MS, 8000);
  let at = first;
  const faults: Fault[] = [];
  // Pick only a few kinds of fault for each schedule. The same kinds then repeat and interact more
  // often than if each fault were drawn from all kinds.
  const kinds = Array.from({ length: random.whole(1, 4) }, () => random.pick(KINDS));
  for (let index = 0; index < count; index += 1) {
    const fault = randomFault(random, { at, isFirst: index === 0, kinds });
    if (isRecoverable([...faults, fault])) faults.push(fault);
    at = Math.min(
      LAST_MS,
      at +
        random.pick([0, random.between(0, 50), random.spread(5, 2000), random.spread(500, 9000)]),
    );
  }
  return {
    seed,
    operators: random.chance(0.4) ? 2 : 1,
    lease: random.chance(0.5),
    load: { writers: random.whole(1, 2), pauseMs: random.spread(120, 2000) },
    faults,
  };
}

/**
 * Whether a fault destroys data. Two such faults could delete the last copy of a write, or logs
 * that a replica needs, and then recovery would require an administrator.
 */
const isRuinous = ({ kind }: Fault): boolean =>
  kind === 'lose-disk' || kind === 'lose-replicas' || kind === 'blackout' || kind === 'purge';

/**
 * Whether the cluster must recover from these faults by itself. A replica with both a failed sync
 * and a broken applier cannot acknowledge until it is re-seeded, so the other one must stay intact.
 */
function isRecoverable(faults: readonly Fault[]): boolean {
  const has = (kind: FaultKind): boolean => faults.some((fault) => fault.kind === kind);
  if (has('sync-fails') && has('applier-breaks') && faults.length > 2) return false;
  return faults.filter(isRuinous).length < 2;
}

function randomFault(
  random: Random,
  {
    at,
    isFirst,
    kinds,
  }: { readonly at: number; readonly isFirst: boolean; readonly kinds: readonly FaultKind[] },
): Fault {
  const kind = random.chance(0.8) ? random.pick(kinds) : random.pick(KINDS);
  const triggered = !isFirst && random.chance(0.45);
  const trigger: Trigger = {
    statement: random.pick(STATEMENTS),
    nth: random.pick([1, 1, 1, 2, 3]),
    when: random.pick(['before', 'after']),
  };
  const target = random.pick<Target>(
    triggered
      ? ['there', 'there', 'primary', 'replica', 0, 1, 2]
      : ['primary', 'primary', 'replica', 'other-replica', 0, 1, 2],
  );
  const operator = random.pick<Fault['operator']>(triggered ? ['there', 'there', 0, 1] : [0, 0, 1]);
  const forMs = Math.min(random.spread(30, 10_000), HEALED_MS - 1000 - at);
  return {
    at: Math.round(at),
    ...(triggered ? { on: trigger } : {}),
    kind,
    target,
    operator,
    forMs: Math.round(forMs),
  };
}
