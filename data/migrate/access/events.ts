import { setTimeout as sleep } from 'node:timers/promises';
import { literals, qualified, quoted } from '../../../common/sql/quote.ts';
import { Refused } from '../errors.ts';
import type { MigrationSession } from '../session.ts';
import { nameOf, parseName } from './accounts.ts';
import type { Target } from './ledger.ts';

/*
 * During an online migration, scheduled events (CREATE EVENT) are disabled on the server that
 * receives the replicated data. The cutover enables on that server each event that was enabled on
 * the old server.
 */

interface ScheduledEvent {
  /** The event's name, qualified and quoted. */
  readonly name: string;
  readonly status: string;
  readonly definer: string;
  readonly characterSet: string;
  readonly collation: string;
}

const ER_EVENT_DOES_NOT_EXIST = 1539;
const RESTORE_TIMEOUT_MS = 5000;

export async function readEvents(
  session: MigrationSession,
  databases: readonly string[],
): Promise<readonly ScheduledEvent[]> {
  const rows = await session.query<ScheduledEvent & { db: string }>(`SELECT event_schema AS db,
    event_name AS name, status AS status, definer AS definer, character_set_client AS characterSet,
    collation_connection AS collation FROM information_schema.events WHERE event_schema IN ${literals(databases)}`);
  return rows.map((row) => ({ ...row, name: qualified(row.db, row.name) }));
}

/**
 * Whether a scheduled event on the cluster is still REPLICA_SIDE_DISABLED after a failover. The
 * operator will restore such an event's original status. Wait for that before enabling or disabling
 * the event, or the operator could overwrite the change.
 */
const awaitsOperator = ({ status }: ScheduledEvent, { server }: MigrationSession): boolean =>
  server.kind === 'cluster' && status === 'REPLICA_SIDE_DISABLED';

async function settledEvents({
  session,
  databases,
  signal,
}: Target): Promise<readonly ScheduledEvent[]> {
  const deadline = performance.now() + RESTORE_TIMEOUT_MS;
  for (;;) {
    const events = await readEvents(session, databases);
    if (!events.some((one) => awaitsOperator(one, session)) || performance.now() > deadline)
      return events;
    await sleep(100, undefined, { signal });
  }
}

export async function enabledEvents(target: Target): Promise<readonly ScheduledEvent[]> {
  const events = await settledEvents(target);
  const unknown = events.find((one) => awaitsOperator(one, target.session));
  if (unknown !== undefined)
    throw new Refused(
      `The status of the event ${unknown.name} is unknown since the last failover. Set it with ALTER EVENT.`,
    );
  return events.filter(({ status }) => status === 'ENABLED');
}

export async function pauseEvents(target: Target): Promise<void> {
  const { ledger } = target;
  const enabled = await enabledEvents(target);
  await ledger.record({ events: [...ledger.entries.events, ...enabled.map(({ name }) => name)] });
  await setStatus(target, enabled, 'DISABLE');
}

export async function resumeEvents(target: Target): Promise<void> {
  const paused = (await settledEvents(target)).filter(
    ({ name, status }) => target.ledger.entries.events.includes(name) && status !== 'ENABLED',
  );
  await setStatus(target, paused, 'ENABLE');
}

/**
 * Enables or disables scheduled events. ALTER EVENT also overwrites the definer and the character
 * set, so the original values are passed again.
 */
async function setStatus(
  { ledger, session }: Target,
  events: readonly ScheduledEvent[],
  status: 'ENABLE' | 'DISABLE',
): Promise<void> {
  for (const { name, definer, characterSet, collation } of events) {
    const sql = `ALTER DEFINER = ${nameOf(parseName(definer))} EVENT ${name} ${status}`;
    const hex = await session.value(
      `SELECT HEX(CONVERT(${literals([sql])} USING ${quoted(characterSet)}))`,
    );
    await session.query(
      `SET character_set_client = ${quoted(characterSet)}, collation_connection = ${quoted(collation)}`,
    );
    await ledger.change(session, Buffer.from(hex ?? '', 'hex'), [ER_EVENT_DOES_NOT_EXIST]);
    await session.query('SET NAMES utf8mb4');
  }
}
