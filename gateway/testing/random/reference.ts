import { ERRNO, STATUS } from '../../protocol/constants.ts';
import type { Client, Outcome } from './client.ts';
import type { Event } from './history.ts';

/** Two direct connections to a schema that began like the session's. */
export interface Reference {
  readonly session: Client;
  /** Sees only what is committed. */
  readonly observer: Client;
}

const READS_PREVIOUS = /ROW_COUNT|FOUND_ROWS|WARNINGS|ERRORS|warning_count/;
const IS_DDL = /^(?:CREATE|ALTER|DROP) TABLE/;

export const hasErrno = (outcome: Outcome, errno: number): boolean =>
  outcome.kind === 'error' && outcome.errno === errno;

const shown = (outcome: Outcome): string => (outcome.kind === 'closed' ? 'closed' : outcome.shown);

/** As the guide says, DDL that had committed reports no rows and no warnings. */
const isBareOk = ({ step, outcome, phase }: Event, expected: Outcome): boolean =>
  phase > 0 &&
  IS_DDL.test(step.sql) &&
  expected.kind === 'result' &&
  /"affectedRows":0,"insertId":0,"info":"".*"warningStatus":0/.test(shown(outcome));

/** Does what error 1213 promises: a transaction was open, and all of it is rolled back. */
async function abort(session: Client, message: string): Promise<Outcome> {
  const status = Number(/"serverStatus":(\d+)/.exec(shown(await session.query('DO 0')))?.[1]);
  if (!(status & STATUS.inTransaction)) return { kind: 'result', shown: 'no open transaction' };
  await session.query('ROLLBACK AND NO CHAIN');
  return session.query(
    `SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213, MESSAGE_TEXT = '${message}'`,
  );
}

/** The tables that are possible if the connection was closed during a step. */
async function possibleTables(
  { session, observer }: Reference,
  { step }: Event,
): Promise<string[]> {
  const possible = [await observer.tables()];
  const isWhole = step.parts === undefined || IS_DDL.test(step.sql);
  for (const sql of step.parts ?? []) {
    const { kind } = await session.query(sql);
    possible.push(await observer.tables());
    if (kind !== 'result') break;
  }
  if (isWhole) await session.run(step);
  return [...possible, await observer.tables()];
}

/**
 * Repeats a session without faults.
 * @param tables those that the session has left
 * @returns the first difference that the guide does not allow
 */
export async function differenceFrom(
  reference: Reference,
  events: readonly Event[],
  tables: string,
): Promise<string | undefined> {
  const { session, observer } = reference;
  let possible: readonly string[] | undefined;
  for (const [index, event] of events.entries()) {
    const { step, outcome } = event;
    if (outcome.kind === 'closed') {
      possible = await possibleTables(reference, event);
      break;
    }
    if (hasErrno(outcome, ERRNO.notSupported) && READS_PREVIOUS.test(step.sql)) continue;
    // No other session uses these tables, so there is no real deadlock.
    const isAbort = outcome.kind === 'error' && outcome.errno === ERRNO.deadlock;
    const expected = await (isAbort ? abort(session, outcome.message) : session.run(step));
    if (shown(expected) === outcome.shown) continue;
    if (!isBareOk(event, expected))
      return `step ${index} returned ${outcome.shown}\n  instead of ${shown(expected)}`;
    await session.query('DO 0');
  }
  possible ??= [await observer.tables()];
  if (possible.includes(tables)) return undefined;
  return `the tables are ${tables}\n  instead of ${[...new Set(possible)].join('\n  or ')}`;
}

/** One line for each step. */
export const transcriptOf = (events: readonly Event[]): string =>
  events
    .map(({ step: { via, sql }, outcome, phase }, index) => {
      const end = outcome.kind === 'error' ? outcome.errno : outcome.kind;
      return `  ${index} (phase ${phase}) ${via} ${sql.replaceAll(/\s+/g, ' ').slice(0, 100)}: ${end}`;
    })
    .join('\n');
