import { setTimeout as sleep } from 'node:timers/promises';
import { API_PATH, DATABASE, TABLES, USERS } from '../../common/names.ts';
import { Client } from '../api/load/client.ts';
import type { Fault, DrillContext } from '../scenario.ts';
import { primaryOf, valueOn } from '../stack/members.ts';
import { inSteps } from './steps.ts';

/* Faults caused by clients: a long transaction and a connection storm. */

const LONG_ROWS = 20_000;
const LONG_ADDRESS = 'holdfast drill long transaction';
const ENDED_MS = 10_000;

/**
 * Runs a switchover while a large transaction is open. The switchover must be forced, or it would
 * be refused. The transaction must be fully rolled back.
 */
export const longTransaction =
  <S extends DrillContext>(switchover: Fault<S>): Fault<S> =>
  async (stage) => {
    const { stack, signal } = stage;
    const name = await primaryOf(stack, signal);
    using sql = await stack.sql(name, USERS.service);
    await sql.query('START TRANSACTION');
    const rows = Array.from({ length: LONG_ROWS }, () => [LONG_ADDRESS, '2037-01-01']);
    await sql.query(`INSERT INTO ${DATABASE}.${TABLES.property} (address, sold_time) VALUES ?`, [
      rows,
    ]);
    const ended = sql.query('SELECT SLEEP(120)').then(
      () => false,
      () => true,
    );
    const damage = await switchover(stage);
    // Wait for the switchover to disconnect the session with the long transaction. When the
    // session is forwarded by kubectl, the disconnect arrives after the operator has reported the
    // switchover as complete.
    const hasEnded = await Promise.race([ended, sleep(ENDED_MS, false, { signal, ref: false })]);
    if (!hasEnded) {
      throw new Error(
        `The long transaction is still open, although ${name} is no longer the primary.`,
      );
    }
    const rest = `(SELECT COUNT(*) FROM ${DATABASE}.${TABLES.property} WHERE address = '${LONG_ADDRESS}')`;
    const left = await valueOn(stack, await primaryOf(stack, signal), rest);
    if (left !== '0') {
      throw new Error(`The table contains ${left} rows of a transaction that was never committed.`);
    }
    const text = `A transaction with ${LONG_ROWS} rows was open on ${name}. It was rolled back completely.`;
    return { ...damage, evidence: [...damage.evidence, text] };
  };

const PAUSE_MS = 3000;
const RESPONSE_MS = 60_000;

/** Many clients connect at once. Each requests a page, waits, and requests another. */
export const connectionStorm = (clients: number): Fault<DrillContext> =>
  inSteps(async ({ stack }, steps) => {
    steps.did(`${clients} clients connect at once.`);
    const { urls } = stack;
    const results = await Promise.all(
      Array.from({ length: clients }, (_, index) => visit(urls[index % urls.length] ?? '', index)),
    );
    const wrong = results.filter((result) => result !== '200, 200');
    if (wrong.length > 0) {
      throw new Error(
        `${wrong.length} of ${clients} clients did not get a response to both of their requests. First error: ${wrong[0]}.`,
      );
    }
    steps.did('Every client got a response to both of its requests.');
  });

/**
 * Requests two list pages from the API as one client. Each client uses different offsets, so that
 * one cached response cannot serve all clients.
 * @returns the HTTP status or the error of each request
 */
async function visit(url: string, index: number): Promise<string> {
  let connections = 0;
  const clock = { now: () => performance.now(), nextConnection: () => (connections += 1) };
  const client = new Client([url], RESPONSE_MS, clock);
  const requestPage = async (start: number): Promise<string> => {
    const response = await client.ask({
      method: 'GET',
      path: `${API_PATH}?start=${start}&limit=1`,
    });
    return response.kind === 'whole' ? String(response.status) : response.reason;
  };
  const first = await requestPage(index);
  await sleep(PAUSE_MS);
  const second = await requestPage(index + 1);
  client.close();
  return connections > 1 ? 'the connection was closed' : `${first}, ${second}`;
}
