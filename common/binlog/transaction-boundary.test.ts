import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { zstdCompressSync } from 'node:zlib';
import { Assembler as MigrationAssembler } from '../../data/migrate/stream/assembler.ts';
import { Assembler as GatewayAssembler } from '../../gateway/binlog/assembler.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { decompressed } from './decompress.ts';
import { AT, CHECKSUM, EVENT, HEADER, MAGIC } from './format.ts';
import { BinlogReader } from './reader.ts';
import { seal, typeOf } from './stream-events.ts';

/*
 * Checks that the binlog parsers of backups, the gateway and migrations agree on where transactions
 * end.
 */

function event(type: number, ...body: readonly (Buffer | string)[]): Buffer {
  const parts = [Buffer.alloc(HEADER), ...body, Buffer.alloc(CHECKSUM)];
  const bytes = Buffer.concat(parts.map((part) => Buffer.from(part)));
  bytes.writeUInt8(type, AT.type);
  return seal(bytes, 0);
}

const query = (sql: string) => event(EVENT.query, Buffer.alloc(14), sql);

const rowsIn = (database: string) => [
  event(
    EVENT.tableMap,
    Buffer.alloc(8),
    Buffer.of(database.length),
    database,
    '\0\x01t\0\x01\x01\0\0',
  ),
  event(EVENT.write, Buffer.alloc(6), Buffer.of(1, 0, 2, 0, 1, 1, 0, 7)),
];

function compressed(...events: readonly Buffer[]): Buffer {
  const inner = events.map((one) => Buffer.from(one.subarray(0, -CHECKSUM)));
  for (const one of inner) one.writeUInt32LE(one.length, AT.length);
  const bytes = Buffer.concat(inner);
  return event(EVENT.payload, Buffer.of(2, 1, 0, 3, 1, bytes.length, 0), zstdCompressSync(bytes));
}

const FORMAT = event(EVENT.formatDescription, '\x04\0', '8.4.0'.padEnd(50, '\0'), Buffer.of(1));
const GTID = event(EVENT.gtid, Buffer.alloc(54, 1));
const ANONYMOUS = event(EVENT.anonymousGtid, Buffer.alloc(54));
const TAGGED = event(
  EVENT.taggedGtid,
  Buffer.from(`020000000002${'02'.repeat(16)}040406026108000a000c001000`, 'hex'),
);
const BEGIN = query('BEGIN');
const XID = event(EVENT.xid, Buffer.alloc(8));
const XA_START = query("XA START X'61',X'',1");
const XA_END = query("XA END X'61',X'',1");
const XA_ROLLBACK = query("XA ROLLBACK X'61',X'',1");
const XA_PREPARE = event(EVENT.xaPrepare);
const INCIDENT = event(EVENT.incident, '\x01\0\x04lost');
/** Row changes inside and outside the migrated database. */
const ROWS = rowsIn('app');
const OTHER_ROWS = rowsIn('other');

async function asStreamed(events: readonly Buffer[]): Promise<Buffer[]> {
  const streamed: Buffer[] = [];
  for (const one of events) {
    if (typeOf(one) !== EVENT.payload) streamed.push(one);
    else streamed.push(...(await Array.fromAsync(decompressed(one, ReadableStream.from([one])))));
  }
  return streamed;
}

async function assemble(
  assembler: GatewayAssembler | MigrationAssembler,
  events: readonly Buffer[],
) {
  assembler.add(FORMAT);
  const streamed = await asStreamed(events);
  return streamed.flatMap((one, index) =>
    assembler.add(one)?.isLast ? streamed.length - 1 - index : [],
  );
}

/**
 * The binlog parsers under test. Each returns, for every transaction that it finds, the distance
 * from the transaction's end to the end of the log.
 */
const CONSUMERS = {
  async backup(events: readonly Buffer[]) {
    const path = join(temporaryDirectory('holdfast-boundary-'), 'binlog');
    const bytes = Buffer.concat([Buffer.alloc(MAGIC), FORMAT, ...events]);
    writeFileSync(path, bytes);
    return Array.from(new BinlogReader(path).read(), ({ to }) => bytes.length - to);
  },
  gateway: (events: readonly Buffer[]) => assemble(new GatewayAssembler('uuid'), events),
  migration: (events: readonly Buffer[]) =>
    assemble(new MigrationAssembler({ databases: ['app'], lowerCaseNames: false }), events),
};

type Exceptions = Partial<Record<string, RegExp | 'omitted'>>;

/**
 * The test cases. Each parser must find one transaction that ends at the last binlog event, unless
 * `exceptions` lists another result for that parser.
 */
const CASES: readonly (readonly [name: string, events: Buffer[], exceptions?: Exceptions])[] = [
  ['row changes', [GTID, BEGIN, ...ROWS, XID]],
  ['a tagged GTID', [TAGGED, BEGIN, ...ROWS, XID]],
  ['a compressed payload', [GTID, compressed(BEGIN, ...ROWS, XID)]],
  ['an empty transaction', [GTID, BEGIN, query('COMMIT')]],
  ['DDL', [GTID, query('DROP TABLE app.t')]],
  [
    'CREATE TABLE … SELECT',
    [GTID, BEGIN, query('CREATE TABLE app.t (id int) START TRANSACTION'), ...ROWS, XID],
  ],
  ['a savepoint', [GTID, BEGIN, query('SAVEPOINT `a`'), ...ROWS, query('ROLLBACK TO `a`'), XID]],
  ['ROLLBACK', [GTID, BEGIN, ...OTHER_ROWS, query('ROLLBACK')]],
  [
    'ROLLBACK of migrated rows',
    [GTID, BEGIN, ...ROWS, query('ROLLBACK')],
    { migration: /ROLLBACK after changes/ },
  ],
  ['XA PREPARE', [GTID, XA_START, ...OTHER_ROWS, XA_END, XA_PREPARE]],
  [
    'XA PREPARE of migrated rows',
    [GTID, XA_START, ...ROWS, XA_END, XA_PREPARE],
    { migration: /Use no XA/ },
  ],
  ['XA COMMIT of a prepared transaction', [GTID, query("XA COMMIT X'61',X'',1")]],
  ['XA ROLLBACK of a prepared transaction', [GTID, XA_ROLLBACK]],
  ['XA ROLLBACK without XA PREPARE', [GTID, XA_START, ...OTHER_ROWS, XA_END, XA_ROLLBACK]],
  [
    'XA ROLLBACK of migrated rows',
    [GTID, XA_START, ...ROWS, XA_END, XA_ROLLBACK],
    { migration: /Use no XA/ },
  ],
  ['an Incident event', [GTID, INCIDENT], { backup: 'omitted', migration: /lacks changes: lost/ }],
  [
    'an anonymous transaction',
    [ANONYMOUS, BEGIN, ...ROWS, XID],
    { backup: 'omitted', gateway: /has no GTID/ },
  ],
  [
    'a transaction without an end',
    [GTID, BEGIN, ...ROWS, GTID],
    { backup: 'omitted', gateway: /has no end/, migration: /has no end/ },
  ],
];

for (const [name, events, exceptions] of CASES) {
  for (const [consumer, read] of Object.entries(CONSUMERS)) {
    const exception = exceptions?.[consumer];
    if (exception instanceof RegExp)
      test(`the ${consumer} binlog parser rejects ${name}`, () =>
        assert.rejects(read(events), exception));
    else if (exception === 'omitted')
      test(`the ${consumer} binlog parser reports no transaction for ${name}`, async () =>
        assert.deepEqual(await read(events), []));
    else
      test(`the ${consumer} binlog parser finds the end of the transaction for ${name}`, async () =>
        assert.deepEqual(await read(events), [0]));
  }
}
