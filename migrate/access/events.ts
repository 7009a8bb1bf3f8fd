import { literals, qualified, quoted } from '../../import/names.ts';
import type { Session } from '../session.ts';
import { nameOf, parseName } from './accounts.ts';
import type { Ledger } from './ledger.ts';

/* Scheduled events are always disabled on the destination. A cutover carries over the origin's status. */

export interface ScheduledEvent {
  /** Qualified and quoted. */
  readonly name: string;
  readonly status: string;
  readonly definer: string;
  readonly characterSet: string;
  readonly collation: string;
}

const ER_EVENT_DOES_NOT_EXIST = 1539;

export async function readEvents(
  session: Session,
  databases: readonly string[],
): Promise<readonly ScheduledEvent[]> {
  const rows = await session.query<ScheduledEvent & { db: string }>(`SELECT event_schema AS db,
    event_name AS name, status AS status, definer AS definer, character_set_client AS characterSet,
    collation_connection AS collation FROM information_schema.events WHERE event_schema IN ${literals(databases)}`);
  return rows.map((row) => ({ ...row, name: qualified(row.db, row.name) }));
}

/** ALTER EVENT also stores a definer and the session's character set, so both are repeated. */
export async function setStatus(
  ledger: Ledger,
  session: Session,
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
