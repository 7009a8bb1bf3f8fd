import { appendFile, constants, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { addAbortSignal } from 'node:stream';
import { createConnection } from 'mysql2';
import {
  ERR,
  FULL_PACKET,
  MESSAGE_AT,
  OK,
  payloadsOf,
  startDump,
} from '../../../common/binlog/dump-packets.ts';
import { dumpRequest } from '../../../common/binlog/dump-request.ts';
import { CHECKSUM, EVENT, HEADER } from '../../../common/binlog/format.ts';
import type { GtidSet } from '../../../common/gtid/set.ts';
import type { Member } from '../../../common/mysql-client/connections/connections.ts';
import { cutOff } from '../../../common/mysql-client/connections/cut-off.ts';
import { driverOptions } from '../../../common/mysql-client/connections/encryption.ts';
import { USERS } from '../../../common/names.ts';
import type { Access } from '../members/members.ts';

/*
 * Writes the same files as `mysqlbinlog --raw`. This module replaces mysqlbinlog where that is not
 * installed, and when the GTID set to exclude is too long for a command-line argument.
 */

/** Options for {@link dumpBinlogs}. */
export interface Dump {
  readonly member: Member;
  readonly access: Access;
  readonly serverId: number;
  /** The transactions to leave out. */
  readonly without: GtidSet;
  /** The path prefix of each binary log file. */
  readonly prefix: string;
}

/** The offset of the file name in a Rotate event. */
const NAME_AT = HEADER + 8;
const MAGIC_NUMBER = Buffer.from('\u00FEbin', 'latin1');

/**
 * Streams a member's binary logs into files. Nothing is written after the promise has rejected.
 * @throws Error when the member ends the stream, a write fails, or the signal is aborted
 */
export async function dumpBinlogs(dump: Dump, signal: AbortSignal): Promise<never> {
  const { member, access, serverId, without, prefix } = dump;
  const connection = createConnection({
    host: member.host,
    stream: addAbortSignal(signal, connect(member.port, member.host)),
    user: USERS.replication,
    password: access.replication,
    flags: ['-LOCAL_FILES'],
    ...driverOptions(access.encryption),
  });
  // Ignore the error event, because the query or the loop below also fails and reports the
  // connection error.
  connection.on('error', () => undefined);
  try {
    await connection.promise().query("SET @source_binlog_checksum = 'CRC32'");
    const socket = startDump(connection, dumpRequest(serverId, without));
    const files = new BinlogFiles(prefix);
    for await (const payloads of payloadsOf(addAbortSignal(signal, socket)))
      await files.write(payloads);
    throw new Error(`Streaming binary logs failed: ${member.name} closed the connection`);
  } finally {
    cutOff(connection);
  }
}

/** Appends each event of a stream to the file that it belongs to. */
class BinlogFiles {
  readonly #prefix: string;
  #path = '';
  #nextName = '';
  #isContinued = false;
  #pending: Buffer[] = [];

  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  async write(payloads: readonly Buffer[]): Promise<void> {
    for (const payload of payloads) {
      if (this.#isContinued) this.#pending.push(payload);
      else await this.#take(eventIn(payload));
      this.#isContinued = payload.length === FULL_PACKET;
    }
    await this.#flush();
  }

  async #take(event: Buffer): Promise<void> {
    const timestamp = event.readUInt32LE(0);
    const type = event[4];
    if (type === EVENT.heartbeat || type === EVENT.heartbeatV2) return;
    // A Rotate event without a timestamp is not part of any file. It only names the next file.
    if (type === EVENT.rotate && timestamp === 0) {
      this.#nextName = event.toString('utf8', NAME_AT, event.length - CHECKSUM);
      return;
    }
    if (type === EVENT.formatDescription) await this.#beginFile();
    this.#pending.push(event);
  }

  async #beginFile(): Promise<void> {
    await this.#flush();
    if (!/^[\w-]+\.\d{6,}$/.test(this.#nextName)) {
      const name = JSON.stringify(this.#nextName);
      throw new Error(`Streaming binary logs failed: ${name} is not the name of a binary log`);
    }
    this.#path = this.#prefix + this.#nextName;
    await writeFile(this.#path, MAGIC_NUMBER, { mode: 0o640 });
  }

  async #flush(): Promise<void> {
    const bytes = Buffer.concat(this.#pending.splice(0));
    // Omit O_CREAT. If another program has deleted the file, the append must fail instead of
    // creating a binlog that lacks its beginning.
    const flag = constants.O_WRONLY | constants.O_APPEND;
    if (bytes.length > 0) await appendFile(this.#path, bytes, { flag });
  }
}

function eventIn(payload: Buffer): Buffer {
  if (payload[0] === OK) return payload.subarray(1);
  const reason =
    payload[0] === ERR ? payload.toString('utf8', MESSAGE_AT) : 'the member ended the stream';
  throw new Error(`Streaming binary logs failed: ${reason}`);
}
