import {
  isLockConflict,
  isRejection,
  SESSION_ENDED,
  type Failure,
  type Finding,
  type Operation,
} from '../history.ts';

const CONNECTION_LOST =
  /^(CLOSED|PROTOCOL_CONNECTION_LOST|ECONN[A-Z]+|EPIPE|ETIMEDOUT|E(HOST|NET)(UNREACH|DOWN))$/;
/** What a stock server reports when its disk is full or fails. */
const DISK_FAILED = [3, 1021, 1026, 1030, 1114, 1180, 1598];
/** Too many connections, and a gateway that has found no primary. */
const LOGIN_REFUSED = [1040, 1105];
/** A member is read-only or offline. */
const NOT_PRIMARY = [1290, 1836, 3032];
/** A lost session may still be preparing or committing a transaction that `XA RECOVER` lists. */
const UNKNOWN_XID = 1397;

function takesLocks(operation: Operation): boolean {
  if (operation.type === 'read') return operation.forUpdate;
  return !['replica read', 'scan', 'connect', 'named lock'].includes(operation.type);
}

function isAllowed(operation: Operation, error: Failure, hasDiskErrors: boolean): boolean {
  const { code } = error;
  if (typeof code === 'string') return CONNECTION_LOST.test(code);
  if (isRejection(operation, error)) return !NOT_PRIMARY.includes(code);
  if (code === UNKNOWN_XID) return operation.type === 'xa commit' && operation.isRecovered;
  if (isLockConflict(error)) return takesLocks(operation);
  if (LOGIN_REFUSED.includes(code)) return operation.type === 'connect';
  return SESSION_ENDED.includes(code) || (hasDiskErrors && DISK_FAILED.includes(code));
}

/** Reports the errors that neither a stock server nor the gateway's reference allows. */
export function checkErrors(operations: readonly Operation[], hasDiskErrors: boolean): Finding[] {
  const wrong = operations.filter(
    (one) => one.error !== undefined && !isAllowed(one, one.error, hasDiskErrors),
  );
  return [...Map.groupBy(wrong, ({ error }) => error?.code)].map(([code, all]) => ({
    kind: 'unexpected error',
    text: `Error ${code} ended ${all.length} of the operations.`,
    operations: all.slice(0, 2),
  }));
}
