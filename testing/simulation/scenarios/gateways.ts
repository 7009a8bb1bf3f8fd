import { fault, scenario, type Scenario } from './scenario.ts';

export const GATEWAY_SCENARIOS: readonly Scenario[] = [
  scenario(
    'zone-cut-off',
    'P and a gateway are cut off together. Confirmations that were on their way arrive much later.',
    [
      fault({ at: 4000, kind: 'slow-network', target: 0, forMs: 1100 }),
      fault({ at: 5000, kind: 'isolate', target: 0, forMs: 8000 }),
    ],
    { gateways: true },
  ),
  scenario(
    'lease-outlasts-failover',
    'Only a gateway still reaches P, and it renews its lease until R1 and R2 are fenced.',
    [
      fault({ at: 5000, kind: 'isolate-from-members', target: 0, forMs: 8000 }),
      fault({ at: 5000, kind: 'isolate-from-operators', target: 0, forMs: 8000 }),
    ],
    { gateways: true },
  ),
];
