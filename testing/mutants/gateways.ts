const LEASE = 'common/mysql-client/topology/epoch-lease.ts';

export const GATEWAY_MUTANTS = [
  {
    name: 'lease-never-expires',
    scenario: 'zone-cut-off',
    rule: 'A gateway returns results only while a replica confirms the primary.',
    edits: [{ file: LEASE, find: 'sentAt + EPOCH_LEASE_MS', replace: 'Infinity' }],
  },
  {
    name: 'lease-counts-from-response',
    scenario: 'zone-cut-off',
    rule: 'An epoch lease counts from its request.',
    edits: [{ file: LEASE, find: 'sentAt + EPOCH_LEASE_MS', replace: 'now + EPOCH_LEASE_MS' }],
  },
  {
    name: 'lease-not-waited-out',
    scenario: 'lease-outlasts-failover',
    rule: 'A new primary accepts clients only after the leases of earlier epochs have expired.',
    edits: [{ file: 'operator/act/failover.ts', find: ', fenced.leasesExpireAt', replace: '' }],
  },
];
