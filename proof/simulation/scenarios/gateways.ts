import { fault, scenario, type Scenario } from './scenario.ts';

export const GATEWAY_SCENARIOS: readonly Scenario[] = [
  scenario(
    'zone-cut-off',
    'P and a gateway are cut off together. Confirmations that were on their way arrive much later.',
    [fault(4000, 'slow-network', 0, 1100), fault(5000, 'isolate', 0, 8000)],
    { gateways: true },
  ),
  scenario(
    'lease-outlasts-failover',
    'Only a gateway still reaches P, and it renews its lease until R1 and R2 are fenced.',
    [fault(5000, 'isolate-from-members', 0, 8000), fault(5000, 'isolate-from-operators', 0, 8000)],
    { gateways: true },
  ),
];
