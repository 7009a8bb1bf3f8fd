import type { Session } from '../connections/connections.ts';
import { type DriverError, AttemptAbandoned } from '../errors.ts';
import { type Claim, IN_TRANSACTION, hexLiteral, keysOf } from './once.ts';

/*
 * The server decides whether an attempt may start. Only the server knows about the attempts of other
 * processes, and a packet can be delayed after any check in the client. The checks are part of the
 * packet's first statement, so they cost no round trip.
 */

/** Why the server did not start an attempt. */
export type Denial =
  /** The write's deadline has passed. */
  | 'late'
  /** An earlier attempt has committed. */
  | 'stored'
  /** An earlier attempt is still running. */
  | 'running';

/** What the server checks besides the deadline. */
export interface Checks {
  /** Denies the attempt while another one with this key is running. */
  readonly claim?: Claim;
  /** Also denies it if the key is stored. Otherwise only the commit finds that out. */
  readonly looksUp?: boolean;
}

const ER_WRONG_VALUE_FOR_VAR = 1231;
const DENIAL = /'holdfast:(late|stored|running)'/;

/**
 * The name of the user-level lock that an attempt holds from its start until after its commit. A
 * name may have 64 characters.
 */
export const lockOf = ({ key, alias }: Claim): string =>
  `holdfast.write.${(alias ?? key).toString('hex', 0, 24)}`;

/**
 * Builds the SQL that begins a transaction, or fails with an error that {@link denialOf} recognizes.
 * SIGNAL is conditional only in a stored program, so an invalid value for `autocommit` raises the error.
 * @param deadline on the clock of `performance.now()`
 * @throws AttemptAbandoned if the deadline has already passed
 */
export function admit(session: Session, deadline: number, { claim, looksUp }: Checks): string {
  if (performance.now() >= deadline) throw new AttemptAbandoned('late');
  const seconds = Number.isFinite(deadline) ? session.serverTime(deadline).toFixed(6) : 'NULL';
  const cases = [`WHEN UNIX_TIMESTAMP(SYSDATE(6)) > ${seconds} THEN 'holdfast:late'`];
  if (claim !== undefined && looksUp === true) {
    // The subquery is a locking read, so it waits for a commit in flight.
    cases.push(`WHEN EXISTS (SELECT 1 FROM idempotency_key
      WHERE key_hash IN (${keysOf(claim).map(hexLiteral).join(', ')})) THEN 'holdfast:stored'`);
  }
  if (claim !== undefined)
    cases.push(`WHEN NOT GET_LOCK('${lockOf(claim)}', 0) THEN 'holdfast:running'`);
  return `SET autocommit = CASE ${cases.join(' ')} ELSE 'ON' END,
    @holdfast_deadline = ${seconds}, ${IN_TRANSACTION}; START TRANSACTION`;
}

/** Recognizes the error of {@link admit}'s SQL. After it, the session has no transaction or lock. */
export function denialOf(error: unknown): Denial | undefined {
  const { errno, message = '' } = (error ?? {}) as Partial<DriverError>;
  if (errno !== ER_WRONG_VALUE_FOR_VAR) return undefined;
  return DENIAL.exec(message)?.[1] as Denial | undefined;
}
