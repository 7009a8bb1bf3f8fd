import { before, fault, scenario, type Scenario } from './scenario.ts';

/*
 * The scenarios that the demo website narrates. They have their own file, so that the website's
 * bundle does not include the other scenarios.
 */

export const LATE_APPLIERS: Scenario = scenario(
  'late-appliers',
  'R1 and R2 lag when P dies: what they have received is applied before one is elected.',
  [
    fault({ at: 4000, kind: 'lag', target: 1, forMs: 12_000 }),
    fault({ at: 4000, kind: 'lag', target: 2, forMs: 12_000 }),
    fault({ at: 7000, kind: 'kill', target: 0, forMs: 14_000 }),
  ],
);

export const SLEEPY_OPERATOR: Scenario = scenario(
  'sleepy-operator',
  'An operator pauses in a failover; another takes over; the first wakes and goes on.',
  [
    fault({ at: 5000, kind: 'kill', target: 0, forMs: 6000 }),
    fault({
      at: 5000,
      on: before('INSERT INTO'),
      kind: 'operator-pause',
      target: 'there',
      forMs: 14_000,
    }),
  ],
  { operators: 2, lease: true, gapMs: 12_000 },
);

export const BORN_AGAIN_EMPTY: Scenario = scenario(
  'born-again-empty',
  'Two volumes are lost, the third member starts slowly; the operator remembers nothing.',
  [
    fault({ at: 5000, kind: 'power', target: 2, forMs: 9000 }),
    fault({ at: 5000, kind: 'lose-disk', target: 0, forMs: 300 }),
    fault({ at: 5000, kind: 'lose-disk', target: 1, forMs: 300 }),
    fault({ at: 5100, kind: 'operator-kill', target: 0, forMs: 300 }),
  ],
  { ends: 'refused' },
);
