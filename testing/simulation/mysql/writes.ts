import type { Mysqld, Handler } from '../model.ts';
import { ER_LOCK_WAIT_TIMEOUT, type Done, type ServerSession } from './protocol.ts';
import { describe, type Row, type Transaction } from './transaction.ts';

const ER_READ_ONLY = {
  errno: 1290,
  message:
    'The MySQL server is running with the --read-only option so it cannot execute this ' +
    'statement',
};
/** innodb_lock_wait_timeout of the operator's sessions, ms. */
const ROW_LOCK_MS = 2000;
/** The lock key of the epoch row. The leading space keeps it distinct from all client keys. */
const EPOCH_KEY = ' epoch';

/** The payload of a new transaction. */
type Change = Pick<Transaction, 'kind' | 'key' | 'row'>;
const MARK: Change = { kind: 'mark', key: undefined, row: undefined };

function newTransaction(mysqld: Mysqld, change: Change): Transaction {
  const { uuid } = mysqld.member.disk;
  const number = mysqld.nextNumber();
  const loggedAt = mysqld.system.timeline.now;
  return { uuid, number, loggedAt, holders: 0, receivers: 0, kept: false, ...change };
}

/** Commits a transaction under a row lock. Fails with a lock wait timeout if the row is locked. */
function commitLocked(
  mysqld: Mysqld,
  session: ServerSession,
  { lock, done }: { readonly lock: string; readonly done: Done },
  make: () => Transaction,
): void {
  const { lockedKeys, system, process } = mysqld;
  if (lockedKeys.has(lock)) {
    system.timeline.after(ROW_LOCK_MS, () => done(ER_LOCK_WAIT_TIMEOUT), process);
    return;
  }
  lockedKeys.add(lock);
  mysqld.commit(session, make, (outcome) => {
    lockedKeys.delete(lock);
    done(outcome);
  });
}

/**
 * Models the service's primary discovery query. A writable primary returns its epoch, and any other
 * member returns no row.
 */
export const find: Handler = (mysqld, _, { done }) => {
  const { row, uuid } = mysqld.member.disk;
  done({ rows: row?.serverUuid === uuid && mysqld.isOpen ? [{ epoch: row.epoch }] : [] });
};

/**
 * Models a client's write with an idempotency key. If the key already exists, the write is a retry
 * and commits an empty transaction instead. The retry thus also waits for a replica's
 * acknowledgment.
 */
export const write: Handler = (mysqld, session, { values, done }) => {
  const { system, member } = mysqld;
  const key = String(values[0]);
  if (mysqld.readOnly || mysqld.superReadOnly) return done(ER_READ_ONLY);
  const isReplay = member.disk.keys.has(key);
  commitLocked(mysqld, session, { lock: key, done }, () => {
    const change: Change = isReplay ? MARK : { kind: 'write', key, row: undefined };
    const transaction = newTransaction(mysqld, change);
    system.history?.note(
      member.name,
      `writes ${describe(transaction)}${isReplay ? `, a mark for the replay of ${key}` : ''}`,
    );
    return transaction;
  });
};

/** Writes the operator's epoch row. The epoch never decreases, and a row that names `values[2]` stays. */
export const writeEpochRow: Handler = (mysqld, session, { values, done }) => {
  const { system, member } = mysqld;
  const epoch = Number(values[0]);
  if (mysqld.superReadOnly || mysqld.receivesCopy !== undefined) return done(ER_READ_ONLY);
  commitLocked(mysqld, session, { lock: EPOCH_KEY, done }, () => {
    const before = member.disk.row;
    const isOld = before !== undefined && (before.epoch >= epoch || before.member === values[2]);
    const row: Row = isOld
      ? before
      : { epoch, member: String(values[1]), serverUuid: member.disk.uuid };
    if (!isOld) system.checks.newEpoch(member, row);
    system.history?.note(member.name, `writes the epoch row ${row.epoch}`);
    return newTransaction(mysqld, isOld ? MARK : { kind: 'epoch', key: undefined, row });
  });
};

/** Commits an empty transaction that takes no locks. */
export const commitNothing: Handler = (mysqld, session, { done }) => {
  if (mysqld.superReadOnly) done(ER_READ_ONLY);
  else mysqld.commit(session, () => newTransaction(mysqld, MARK), done);
};

/** Models the DDL that creates the epoch row's schema and table. */
export const writeSchema: Handler = (mysqld, session, { done }) => {
  const change: Change = { kind: 'schema', key: undefined, row: undefined };
  if (mysqld.superReadOnly) done(ER_READ_ONLY);
  else mysqld.commit(session, () => newTransaction(mysqld, change), done);
};
