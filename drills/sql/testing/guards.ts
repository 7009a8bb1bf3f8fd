import type { Edit } from '../../../testing/simulation/mutate.ts';

/** Guards of the gateway, and the edits that remove them. */
export const GUARDS: Readonly<Record<string, readonly Edit[]>> = {
  'the commit count': [
    {
      file: 'gateway/session/recovery/transfer.ts',
      find: 'Math.min(beyond(commits, surveys), hasLostTag ? 0 : Infinity)',
      replace: '0',
    },
  ],
  'the replay checksum': [
    {
      file: 'gateway/session/recovery/replay.ts',
      find: 'digest.add(response.packets).value() === expected',
      replace: 'true',
    },
  ],
  'the replay barrier': [
    { file: 'gateway/failover/barrier.ts', find: 'rows.some(isAwaited)', replace: 'false' },
    {
      file: 'gateway/session/recovery/replay.ts',
      find: 'yieldPrecedence(lastLock >= 0)',
      replace: 'yieldPrecedence(false)',
    },
  ],
  'the check for named locks': [
    {
      file: 'gateway/session/state/inspection.ts',
      find: 'report.hasLocks !== 0',
      replace: 'false',
    },
  ],
  'the epoch lease': [
    {
      file: 'common/mysql-client/topology/epoch-lease.ts',
      find: 'sentAt + EPOCH_LEASE_MS',
      replace: 'Infinity',
    },
  ],
};
