import { at, fault, scenario, type Scenario } from './scenario.ts';

/*
 * The scenarios that the demo website narrates. They have their own file, so that the website's
 * bundle does not include the other scenarios.
 */

export const LATE_APPLIERS: Scenario = scenario(
  'late-appliers',
  'R1 and R2 lag when P dies: what they have received is applied before one is elected.',
  [fault(4000, 'lag', 1, 12_000), fault(4000, 'lag', 2, 12_000), fault(7000, 'kill', 0, 14_000)],
);

export const SLEEPY_OPERATOR: Scenario = scenario(
  'sleepy-operator',
  'An operator pauses in a failover; another takes over; the first wakes and goes on.',
  [
    fault(5000, 'kill', 0, 6000),
    at(5000, ['before', 'INSERT INTO'], ['operator-pause', 'there', 14_000]),
  ],
  { operators: 2, lease: true, gapMs: 12_000 },
);

export const BORN_AGAIN_EMPTY: Scenario = scenario(
  'born-again-empty',
  'Two volumes are lost, the third member starts slowly; the operator remembers nothing.',
  [
    fault(5000, 'power', 2, 9000),
    fault(5000, 'lose-disk', 0, 300),
    fault(5000, 'lose-disk', 1, 300),
    fault(5100, 'operator-kill', 0, 300),
  ],
  { ends: 'refused' },
);
