import { Random, weighted } from '../../../drills/random.ts';
import {
  after,
  before,
  fault,
  scenario,
  scheduleOf,
  type Scenario,
} from '../scenarios/scenario.ts';
import type { Fault, FaultKind, Schedule } from '../schedule.ts';

const TWO_SITES = { standby: true, load: { writers: 1, pauseMs: 250 } } as const;

const at = (time: number, kind: FaultKind, forMs = 0, rest: Partial<Fault> = {}): Fault => ({
  ...fault({ at: time, kind, target: 'primary', forMs }),
  ...rest,
});

/** Occurs only in the statements that write an epoch row. */
const EPOCH_ROW = 'promoted_at';
const SWITCH = at(0, 'site-switch');
/** An upper bound on the state-changing statements of a switch, on both sites together. */
export const SWITCH_STEPS = 70;

const VICTIMS: readonly (Pick<Fault, 'kind'> & Partial<Fault>)[] = [
  { kind: 'operator-kill', site: 0 },
  { kind: 'operator-kill', site: 1 },
  { kind: 'link-cut' },
  // The old primary, and each member that can write the handover or take it.
  ...([0, 1] as const).flatMap((site) =>
    ([0, 1, 2] as const).map((target) => ({ kind: 'kill' as const, site, target })),
  ),
];

/** Every combination of a step of a switch and something that dies at that step. */
export const INTERRUPTED_SWITCHES: readonly Schedule[] = Array.from(
  { length: SWITCH_STEPS },
  (_, step) => VICTIMS.map((victim) => after('', { at: 0, forMs: 3000, ...victim }, step + 1)),
)
  .flat()
  .map((one, seed) => scheduleOf([SWITCH, one], { ...TWO_SITES, seed }));

const named = (name: string, text: string, faults: readonly Fault[]): Scenario =>
  scenario(name, text, faults, TWO_SITES);

/** Only the member that writes the handover gets it, and stays away for a failover without it. */
const LONE_HANDOVER = [
  SWITCH,
  before(EPOCH_ROW, { at: 0, kind: 'isolate', forMs: 12_000 }),
  after(EPOCH_ROW, { at: 0, kind: 'kill', forMs: 12_000 }),
];

export const SITE_SCENARIOS: readonly Scenario[] = [
  named('switch-and-back', 'The writes move to B, and back to A.', [
    SWITCH,
    at(5000, 'site-switch'),
  ]),
  named('fenced-site-restarts', 'A hands over, and restarts before B has the handover.', [
    SWITCH,
    after(EPOCH_ROW, { at: 0, kind: 'link-cut', forMs: 8000 }),
    at(2000, 'blackout', 2000),
    at(2000, 'operator-kill', 1000),
  ]),
  named('fenced-site-loses-a-member', 'A hands over, and loses the member that wrote that.', [
    SWITCH,
    after(EPOCH_ROW, { at: 0, kind: 'link-cut', forMs: 8000 }),
    at(2000, 'lose-disk', 2000, { target: 1 }),
  ]),
  named('lone-handover', 'A fails over without the one member that has a handover.', LONE_HANDOVER),
  named('link-down-until-purged', 'A purges logs that B lacks.', [
    at(0, 'link-cut', 25_000),
    at(10_000, 'outage', 1000),
    at(24_000, 'site-purge'),
  ]),
  named('old-site-returns', 'B is promoted by force while A, cut off, accepts writes.', [
    at(0, 'link-cut', 10_000),
    at(4000, 'site-promote'),
  ]),
  named('promotion-abandoned', 'The one member with the row of a forced promotion returns late.', [
    at(0, 'link-cut', 6000),
    at(4000, 'site-promote'),
    before(EPOCH_ROW, { at: 0, site: 1, kind: 'isolate', forMs: 20_000 }),
    after(EPOCH_ROW, { at: 0, site: 1, kind: 'kill', forMs: 20_000 }),
  ]),
  scenario(
    'rejoin-without-writer',
    'A rejoins while the one member with the row of a forced promotion is down.',
    [
      at(2000, 'site-switch'),
      before('', { at: 2000, site: 1, kind: 'kill', forMs: 149 }, 38),
      before(EPOCH_ROW, { at: 2000, site: 1, kind: 'kill', target: 2, forMs: 227 }),
      at(3000, 'link-cut', 5869),
      at(6000, 'site-promote', 0, { site: 1 }),
      before('', { at: 6000, site: 0, kind: 'kill', target: 1, forMs: 4575 }, 18),
    ],
    { ...TWO_SITES, seed: 368, operators: 1, lease: false, load: { writers: 1, pauseMs: 250 } },
  ),
  named('aborted-handover', 'A is promoted again over a handover that no replica has.', [
    SWITCH,
    before(EPOCH_ROW, { at: 0, kind: 'isolate-from-members', forMs: 1000 }),
    after(EPOCH_ROW, { at: 0, kind: 'operator-kill', forMs: 500 }),
  ]),
  named('stale-quorum', 'B loses a disk and its primary, and its third member missed the switch.', [
    at(0, 'kill', 5000, { site: 1, target: 2 }),
    at(500, 'site-switch'),
    after(EPOCH_ROW, { at: 0, kind: 'link-cut', forMs: 18_000 }, 2),
    at(3000, 'lose-disk', 1000, { site: 1, target: 'replica' }),
    at(3001, 'kill', 30_000, { site: 1 }),
  ]),
  named('old-site-restarts', 'B is promoted by force while A is down.', [
    at(0, 'link-slow', 2000),
    at(2000, 'blackout', 20_000),
    at(5500, 'site-promote', 0, { site: 1 }),
  ]),
];

const KINDS: readonly FaultKind[] = weighted([
  ['kill', 10],
  ['power', 4],
  ['stop', 2],
  ['freeze', 4],
  ['outage', 2],
  ['blackout', 1],
  ['isolate', 4],
  ['isolate-from-members', 3],
  ['isolate-from-operators', 2],
  ['disk-hangs', 1],
  ['lag', 4],
  ['site-purge', 2],
  ['operator-kill', 6],
  ['operator-pause', 3],
  ['switchover', 1],
  ['link-cut', 4],
  ['link-slow', 3],
]);

/** One to three commands, each with faults at random statements or times around it. */
export function siteSchedule(seed: number): Schedule {
  const random = new Random(seed, 1);
  const faults: Fault[] = [];
  const near = (time: number, kind: FaultKind): Fault => {
    const site = random.pick([0, 1] as const);
    const one = at(time, kind, Math.round(random.spread(200, 12_000)), { site });
    if (random.chance(0.3))
      return {
        ...one,
        at: time + random.whole(-2000, 3000),
        target: random.pick([0, 1, 2] as const),
      };
    const [statement, most] = random.chance(0.3) ? [EPOCH_ROW, 2] : ['', SWITCH_STEPS];
    const when = random.pick(['before', 'after'] as const);
    const on = { statement, nth: random.whole(1, most), when };
    return {
      ...one,
      on,
      operator: 'there',
      target: random.pick(['there', 'there', 0, 1, 2] as const),
    };
  };
  let time = 2000;
  for (let commands = random.whole(1, 3); commands > 0; commands -= 1) {
    if (random.chance(0.25)) {
      faults.push(at(time, 'link-cut', random.whole(3000, 12_000)));
      time += 3000;
      faults.push(at(time, 'site-promote', 0, { site: random.pick([0, 1] as const) }));
      faults.push(at(time + random.whole(2000, 15_000), 'site-rejoin'));
    } else faults.push(at(time, 'site-switch'));
    for (let left = random.whole(0, 3); left > 0; left -= 1)
      faults.push(near(time, random.pick(KINDS)));
    time += Math.round(random.spread(500, 12_000));
  }
  // A second such fault could leave a site without a quorum, which needs an administrator.
  if (random.chance(0.2))
    faults.push(
      near(random.whole(2000, time), random.pick(['lose-disk', 'applier-breaks'] as const)),
    );
  const rewind = random.chance(0.25) && { rewind: 'unsupported' as const };
  const pair = random.chance(0.25) && { operators: 2 as const, lease: true };
  return scheduleOf(faults, { ...TWO_SITES, seed, ...rewind, ...pair });
}
