import { parseGtidSet } from '../../common/gtid/set.ts';
import { NO_MARK } from '../../common/mysql/unlogged-mark.ts';
import { FENCED_HOST } from '../../common/names.ts';
import type {
  ReachableMember,
  ClusterObservation,
  Contact,
  MemberObservation,
  MemberStatus,
} from './observation.ts';

/** server_uuid of `mysql-N` in tests. */
export const uuidOf = (index: number): string => `00000000-0000-0000-0000-00000000000${index}`;

/**
 * Parses a GTID set that uses member numbers instead of UUIDs. `0:1-5,1:3` means transactions 1 to
 * 5 of mysql-0 and transaction 3 of mysql-1.
 */
export function gtids(short: string): MemberStatus['executed'] {
  const parts = short.split(',').filter((part) => part !== '');
  return parseGtidSet(parts.map((part) => `${uuidOf(Number(part[0]))}${part.slice(1)}`).join(','));
}

type Described = 'executed' | 'received' | 'purged' | 'row' | 'promise' | 'receiver' | 'applier';

/** Overrides for a test member. The defaults describe a healthy replica of mysql-0 in epoch 1. */
export interface Sketch extends Partial<Omit<MemberStatus, Described>> {
  readonly contact?: Contact;
  readonly executed?: string;
  readonly received?: string;
  readonly purged?: string;
  /**
   * The last promotion that the member has applied: its epoch, and the index of the promoted
   * member. Null for none.
   */
  readonly row?: readonly [epoch: number, index: number] | null;
  /**
   * The epoch (failover number) that the member recorded when it was last fenced. A negative value
   * means that the member only copied the record from another member, as CLONE does. Null if there
   * is no record.
   */
  readonly promise?: number | null;
  /** Whether the member was the only one with data when it recorded the epoch in `promise`. */
  readonly isLastCopy?: boolean;
  readonly receiver?: Partial<MemberStatus['receiver']>;
  readonly applier?: Partial<MemberStatus['applier']>;
  readonly stalledMs?: number;
  readonly errantMs?: number;
  readonly work?: string;
  /** The member has never responded, so it has no status. */
  readonly unknown?: true;
}

const addressOf = (index: number): MemberObservation['address'] => ({
  host: '127.0.0.1',
  port: 3000 + index,
});

const CONNECTED: MemberStatus['receiver'] = {
  state: 'on',
  ...addressOf(0),
  isProxied: false,
  autoPosition: true,
  error: '',
  heardMs: 100,
  queueingMs: undefined,
};

const SYNCED = {
  acknowledges: true,
  syncPeriod: 1,
  durability: 'synced',
  skipsSyncs: false,
  guarantor: undefined,
} as const;

/** Builds a healthy replica of mysql-0, with the given overrides. */
export function member(index: number, sketch: Sketch = {}): ReachableMember {
  const {
    contact = { kind: 'answers' },
    executed = '0:1-10',
    received = '',
    purged = '',
    row = [1, 0],
    promise = 1,
    receiver,
    applier,
    stalledMs = 0,
    errantMs = 0,
    work,
    unknown,
    isLastCopy = false,
    ...flags
  } = sketch;
  const status: MemberStatus = {
    serverUuid: uuidOf(index),
    version: '9.7.4',
    readOnly: true,
    superReadOnly: true,
    offline: false,
    source: false,
    wroteSinceStart: true,
    waiting: 0,
    sending: false,
    isGivenUp: false,
    unsafe: [],
    mark: NO_MARK,
    gap: undefined,
    executed: gtids(executed),
    received: gtids(received),
    purged: gtids(purged),
    hasOldTable: false,
    isMarkedErrant: false,
    ...SYNCED,
    awaitsAcknowledgment: false,
    disk: { binlogBytes: 0, syncs: 0 },
    row:
      row === null
        ? undefined
        : { epoch: row[0], member: `mysql-${row[1]}`, serverUuid: uuidOf(row[1]) },
    promise:
      promise === null ? undefined : { epoch: Math.abs(promise), own: promise > 0, isLastCopy },
    receiver: {
      ...CONNECTED,
      ...receiver,
    },
    applier: { running: true, error: '', applyingMs: undefined, ...applier },
    ...flags,
  };
  const observation = {
    name: `mysql-${index}`,
    address: addressOf(index),
    contact,
    stalledMs,
    errantMs,
    work,
  };
  return {
    ...observation,
    status: unknown === true ? (undefined as unknown as MemberStatus) : status,
  };
}

const NO_RECEIVER = { state: 'off', host: '', port: 0, heardMs: undefined } as const;

/** A healthy primary. */
export const primary = (index: number, sketch: Sketch = {}): ReachableMember =>
  member(index, {
    readOnly: false,
    superReadOnly: false,
    source: true,
    row: [1, index],
    receiver: NO_RECEIVER,
    applier: { running: false },
    ...sketch,
  });

/** A member that is offline and read-only, as after a start of mysqld. */
export const closed = (index: number, sketch: Sketch = {}): ReachableMember =>
  member(index, {
    offline: true,
    wroteSinceStart: false,
    receiver: { state: 'off', heardMs: undefined },
    applier: { running: false },
    ...sketch,
  });

/** A member that a failover has fenced. Its applier is still running. */
export const fenced = (index: number, sketch: Sketch = {}): ReachableMember =>
  member(index, {
    receiver: { state: 'off', host: FENCED_HOST, port: 3306 },
    promise: 2,
    ...sketch,
  });

/** A primary whose process is gone. */
export const gone = (index: number, sketch: Sketch = {}): ReachableMember =>
  primary(index, { contact: { kind: 'refused' }, ...sketch });

/** A cluster of these members. */
export const cluster = (
  members: readonly MemberObservation[],
  rest: Partial<ClusterObservation> = {},
): ClusterObservation => ({
  members,
  leaving: [],
  outdated: [],
  lastEpoch: 0,
  initialized: true,
  switchover: undefined,
  ...rest,
});

/** The status of a replication receiver thread that has lost its connection to the primary. */
export const LOST: Partial<MemberStatus['receiver']> = { state: 'connecting', heardMs: 1400 };
