import { Readable } from 'node:stream';
import { decompressed } from '../../common/binlog/decompress.ts';
import { ERR, FULL_PACKET, OK, payloadsOf } from '../../common/binlog/dump-packets.ts';
import { fileDumpRequest } from '../../common/binlog/dump-request.ts';
import { AT, CHECKSUM, EVENT, MAGIC } from '../../common/binlog/format.ts';
import { parseQueryEvent, type QueryEvent } from '../../common/binlog/query-event.ts';
import { bodyOf, gtidIn, typeOf } from '../../common/binlog/stream-events.ts';
import { tableNameIn } from '../../common/binlog/table-map.ts';
import { quoted } from '../../common/sql/quote.ts';
import type { AdminSession } from '../mysql/session.ts';
import type { EventCommit, EventHistory } from './attribution.ts';
import { DEADLINE_MS, MOST_BYTES } from './binlog.ts';
import { parseEventStatement } from './event-statement.ts';
import { keyOf } from './events.ts';

/*
 * Finds the transactions of scheduled events in a member's binary logs. MySQL runs every event with
 * `sql_auto_is_null = ON`, unlike client sessions, and logs that variable with each transaction,
 * also on replicas. SHOW BINLOG EVENTS omits it, so this module reads the replication stream.
 */

/** How far the members' clocks may differ, in seconds. */
export const CLOCK_SKEW_SECONDS = 60;
/** With this server ID, the stream ends after the last file, and replaces no replica's stream. */
const NO_SERVER_ID = 0;
/** Statements that change no data. MySQL logs the last one when it drops a completed event. */
const WITHOUT_EFFECT = /^(?:BEGIN$|COMMIT$|SAVEPOINT |ROLLBACK|XA |DROP EVENT IF EXISTS`)/;

/**
 * Reads what scheduled events have committed, beginning with the newest file.
 * @param open opens a session, which one stream uses up
 * @param since Unix seconds
 */
export async function readEventHistory(
  session: AdminSession,
  open: () => Promise<AdminSession>,
  since: number,
): Promise<EventHistory> {
  let history: EventHistory = { commits: [], createdAt: new Map(), completeSince: Infinity };
  let bytes = 0;
  for (const file of (await session.query('SHOW BINARY LOGS', DEADLINE_MS)).toReversed()) {
    const scan = new FileScan(since);
    const stream = await open();
    const isWhole = await scan.read(stream, String(file['Log_name'])).finally(stream.end);
    if (!isWhole) return history;
    history = {
      commits: [...history.commits, ...scan.latest.values()],
      createdAt: new Map([...scan.createdAt, ...history.createdAt]),
      completeSince: Math.min(history.completeSince, scan.completeSince),
    };
    bytes += Number(file['File_size']);
    if (history.completeSince < since || bytes >= MOST_BYTES) return history;
  }
  const [row] = await session.query("SELECT @@global.gtid_purged = '' AS isAll", DEADLINE_MS);
  return Number(row?.['isAll']) === 1 ? { ...history, completeSince: -Infinity } : history;
}

class FileScan {
  /** The latest commit of each member to each table. */
  readonly latest = new Map<string, EventCommit>();
  readonly createdAt = new Map<string, number>();
  /** No earlier file has a transaction that was committed after this time, in Unix seconds. */
  completeSince = Infinity;
  readonly #since: number;
  /** The current transaction, while it may be one that is looked for. */
  #transaction: Omit<EventCommit, 'table'> | undefined;

  constructor(since: number) {
    this.#since = since;
  }

  /**
   * @returns false if MySQL cannot send the file
   * @throws Error if the connection fails
   */
  async read(session: AdminSession, file: string): Promise<boolean> {
    await session.query("SET @source_binlog_checksum = 'CRC32'", DEADLINE_MS);
    const stream = session.dump(fileDumpRequest(NO_SERVER_ID, file, MAGIC), DEADLINE_MS);
    let isContinued = false;
    let files = 0;
    for await (const payloads of payloadsOf(stream)) {
      for (const payload of payloads) {
        const isFirstPacket = !isContinued;
        isContinued = payload.length === FULL_PACKET;
        if (!isFirstPacket) continue;
        if (payload[0] !== OK) return payload[0] !== ERR;
        const event = payload.subarray(1);
        if (typeOf(event) === EVENT.formatDescription && ++files > 1) return true;
        if (typeOf(event) !== EVENT.payload) this.#take(event);
        // A compressed transaction of several packets is not unpacked, and counts as any change.
        else if (isContinued) this.#found(undefined);
        else await this.#unpack(event);
      }
    }
    throw new Error(`Reading the binary log ${file} failed: the connection was closed`);
  }

  async #unpack(payload: Buffer): Promise<void> {
    if (this.#transaction === undefined) return;
    for await (const event of decompressed(payload, Readable.from([payload]))) this.#take(event);
  }

  #take(event: Buffer): void {
    const type = typeOf(event);
    const gtid = gtidIn(event);
    if (type === EVENT.formatDescription) {
      this.completeSince = event.readUInt32LE(AT.timestamp) + CLOCK_SKEW_SECONDS;
    } else if (gtid !== undefined) {
      const at = gtid.committedAt / 1000;
      const serverId = event.readUInt32LE(AT.serverId);
      this.completeSince = Math.min(this.completeSince, at);
      this.#transaction = at >= this.#since ? { at, serverId } : undefined;
    } else if (this.#transaction !== undefined && type === EVENT.tableMap) {
      this.#found(tableNameIn(bodyOf(event))[1]);
    } else if (this.#transaction !== undefined && type === EVENT.query) {
      const query = parseQueryEvent(event.subarray(0, -CHECKSUM));
      const { isAutoNull, sql } = query;
      if (/event/i.test(sql)) this.#noteCreation(query, this.#transaction.at);
      if (!isAutoNull) this.#transaction = undefined;
      else if (!WITHOUT_EFFECT.test(sql)) this.#found(undefined);
    }
  }

  #noteCreation({ database, sql }: QueryEvent, at: number): void {
    const text = Buffer.from(sql, 'latin1').toString();
    const statement = parseEventStatement(`USE ${quoted(database)}; ${text}`);
    if (statement?.verb === 'CREATE') this.createdAt.set(keyOf(statement.event), at);
    if (statement?.renamedTo !== undefined) this.createdAt.set(keyOf(statement.renamedTo), 0);
  }

  #found(table: string | undefined): void {
    if (this.#transaction === undefined) return;
    const { at, serverId } = this.#transaction;
    this.latest.set(JSON.stringify([serverId, table]), { at, serverId, table });
  }
}
