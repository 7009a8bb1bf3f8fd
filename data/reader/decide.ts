import { READER_USER } from '../../common/names.ts';

/* What a reader does about the state of its replication. No I/O. */

interface Failure {
  readonly errno: number;
  readonly text: string;
}

export interface ReplicationState {
  readonly isReceiving: boolean;
  /** The receiver retries by itself. */
  readonly isConnecting: boolean;
  readonly receiverError: Failure | undefined;
  readonly isApplying: boolean;
  readonly applierError: Failure | undefined;
  readonly lagSeconds: number | null;
}

export interface Observation extends ReplicationState {
  /** Whether the primary has all of the reader's transactions; undefined if that is not known. */
  readonly isAcknowledged: boolean | undefined;
  /** Why its rows may differ from the members' in a way that no GTID shows. */
  readonly outdated: string | undefined;
  /** Whether this run of mysqld has begun to replicate, and has not been held since. */
  readonly isStarted: boolean;
  readonly disconnectedMs: number;
  readonly hasOldPassword: boolean;
}

/** A reason is phrased to follow the reader's name. */
export type Decision =
  /** With a reason, the reader serves data that is growing stale. */
  | { readonly kind: 'start' | 'serve' | 'reconnect'; readonly reason?: string }
  /** It refuses clients, and keeps its data unchanged. */
  | { readonly kind: 'hold'; readonly reason: string }
  | { readonly kind: 'reseed'; readonly reason: string };

/** A failover or the restart of a gateway interrupts the stream for less than this. */
const DISCONNECTED_MS = 15_000;
const ER_SOURCE_FATAL_ERROR_READING_BINLOG = 13_114;
const ER_ACCESS_DENIED = 1045;

const ROTATE = ` Run holdfast account rotate ${READER_USER}`;

const ERRANT =
  'has transactions that the primary lacks, so it keeps its data and refuses clients. ' +
  'See docs/guides/readers.md#repairs';

/** Why replication cannot continue on this data. An applier's message is omitted, since it can quote rows. */
function damageIn(state: ReplicationState): string | undefined {
  const { isApplying, applierError, receiverError } = state;
  if (!isApplying && applierError !== undefined)
    return `failed to apply a transaction, with error ${applierError.errno}`;
  const isFatal = receiverError?.errno === ER_SOURCE_FATAL_ERROR_READING_BINLOG;
  return isFatal && receiverError.text.includes('have purged')
    ? 'needs binary logs that the members have purged'
    : undefined;
}

export function decide(seen: Observation): Decision {
  if (seen.isAcknowledged === false) return { kind: 'hold', reason: ERRANT };
  if (seen.isAcknowledged && seen.outdated !== undefined)
    return { kind: 'reseed', reason: seen.outdated };
  if (!seen.isStarted)
    return seen.isAcknowledged
      ? { kind: 'start' }
      : { kind: 'hold', reason: 'waits for a primary' };
  const damage = damageIn(seen);
  // The data is deleted only when the cluster is known to have all of it.
  if (damage !== undefined)
    return { kind: seen.isAcknowledged === true ? 'reseed' : 'serve', reason: damage };
  // A change of the source would delete the relay log of a stopped applier.
  if (!seen.isApplying)
    return { kind: 'serve', reason: 'was stopped by an administrator: run START REPLICA on it' };
  if (seen.isReceiving) return { kind: seen.hasOldPassword ? 'reconnect' : 'serve' };
  const kind = seen.isConnecting && !seen.hasOldPassword ? 'serve' : 'reconnect';
  if (seen.disconnectedMs < DISCONNECTED_MS) return { kind };
  const cause = seen.receiverError?.text.slice(0, 300) ?? 'no response';
  const remedy = seen.receiverError?.errno === ER_ACCESS_DENIED ? ROTATE : '';
  return { kind, reason: `does not receive transactions from the gateway: ${cause}${remedy}` };
}

/** Whether the lag deserves a warning. The threshold is that of the alert HoldfastReaderBehind. */
export const isBehind = (lagSeconds: number | null, delaySeconds: number): boolean =>
  (lagSeconds ?? 0) > delaySeconds + 15 * 60;
