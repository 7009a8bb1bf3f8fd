import assert from 'node:assert/strict';
import { appendFileSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, test } from 'node:test';
import { gtidOf } from '../../../common/binlog/gtid-event.ts';
import { BinlogReader, GtidTally, holds } from '../../../common/binlog/reader.ts';
import { formatGtidSet, parseGtidSet } from '../../../common/gtid/set.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { cutBinlogs } from '../restore/replay.ts';

/** A binlog from a real member: CREATE TABLE migration, followed by two property writes. */
const BINLOG = readFileSync(join(import.meta.dirname, '../testing/three-transactions.binlog'));
const UUID = 'bacdfb65-fa37-11f1-ad04-02fc00000001';
/** The offsets of the second and third transactions, and of the end of the file. */
const SECOND = 490;
const THIRD = 1161;
const END = 1832;

let directory: string;
let path: string;
beforeEach(() => {
  directory = temporaryDirectory('holdfast-binlog-');
  path = join(directory, 'binlog');
  writeFileSync(path, BINLOG);
});

const gtidsIn = (reader: BinlogReader): readonly string[] => [...reader.read()].map(gtidOf);

test("the binlog reader returns each transaction's GTID and commit time, and the SQL text of DDL statements", () => {
  const [first, second, third] = [...new BinlogReader(path).read()];
  assert.equal(first === undefined ? '' : gtidOf(first), `${UUID}:19`);
  assert.equal(first?.committedAt, Date.parse('2026-12-17T16:34:46.567Z') + 0.843);
  assert.match(first?.statement ?? '', /^CREATE TABLE IF NOT EXISTS migration \(/);
  assert.deepEqual([second?.number, second?.statement], [38, undefined]);
  assert.deepEqual([third?.from, third?.to], [THIRD, END]);
});

test('the binlog reader continues where it stopped when the file grows, and never returns an incomplete transaction', () => {
  writeFileSync(path, BINLOG.subarray(0, THIRD + 100));
  const reader = new BinlogReader(path);
  assert.deepEqual(gtidsIn(reader), [`${UUID}:19`, `${UUID}:38`]);
  assert.equal(reader.whole, THIRD);
  appendFileSync(path, BINLOG.subarray(THIRD + 100));
  assert.deepEqual(gtidsIn(reader), [`${UUID}:39`]);
  assert.deepEqual(gtidsIn(reader), []);
  assert.equal(reader.whole, END);
});

test('the binlog reader throws at corrupt bytes instead of treating them as the end of the file', () => {
  writeFileSync(path, Buffer.concat([BINLOG.subarray(0, SECOND), Buffer.alloc(500)]));
  assert.throws(() => gtidsIn(new BinlogReader(path)), /binlog is corrupt at offset 490/);
});

test('cutBinlogs truncates a binlog just before an incomplete transaction, or before the first transaction that matches the stop condition', async () => {
  const torn = join(directory, 'torn');
  writeFileSync(torn, BINLOG.subarray(0, END - 1));
  const { paths, gtids, last, next } = await cutBinlogs([torn, path], ({ from }) => from === END);
  assert.deepEqual([paths, last?.number, next], [[torn, path], 39, undefined]);
  assert.equal(statSync(torn).size, THIRD);
  assert.equal(formatGtidSet(gtids), `${UUID}:19:38-39`);

  const cut = await cutBinlogs([path, torn], ({ number }) => number === 38);
  assert.deepEqual([cut.paths, cut.last?.number, cut.next?.number], [[path], 19, 38]);
  assert.equal(statSync(path).size, SECOND);
});

test('GtidTally adds GTIDs to an existing GTID set, even if they arrive out of order', () => {
  const tally = new GtidTally(parseGtidSet(`${UUID}:1-3`));
  for (const number of [4, 5, 8, 7]) tally.add({ uuid: UUID, number });
  assert.equal(formatGtidSet(tally.set), `${UUID}:1-5:7-8`);
  assert.deepEqual(
    [5, 6].map((number) => holds(tally.set, { uuid: UUID, number })),
    [true, false],
  );
});

/** A binlog from a real replica. The expected values come from the output of mysqlbinlog. */
const TAGGED = readFileSync(join(import.meta.dirname, '../testing/tagged-transactions.binlog'));
const SOURCE = 'e1440a2a-7b76-4fd7-a1a3-b851d64c833e';

test("the binlog reader returns tagged and untagged GTIDs from a replica's binlog, each with the time at which the primary committed it", () => {
  writeFileSync(path, TAGGED);
  assert.deepEqual(
    [...new BinlogReader(path).read()].map((one) => [gtidOf(one), one.committedAt]),
    [
      [`${SOURCE}:g1a2b3c_0_17:1`, 1798297631861.843],
      [`${SOURCE}:g1a2b3c_0_17:2`, 1798297631863.708],
      [`${SOURCE}:6`, 1798297631865.42],
      [`${SOURCE}:${'z'.repeat(32)}:9007199254740991`, 1798297631866.32],
      [`${SOURCE}:mixed:1`, 1798297631879.256],
    ],
  );
});

test('truncating a binlog at a point in time returns the GTID set of the kept transactions, with separate ranges for each GTID tag', async () => {
  writeFileSync(path, TAGGED);
  const { gtids } = await cutBinlogs([path], ({ committedAt }) => committedAt > 1798297631866);
  assert.equal(formatGtidSet(gtids), `${SOURCE}:6:g1a2b3c_0_17:1-2`);
  assert.equal(statSync(path).size, 908);
  assert.equal(holds(gtids, { uuid: SOURCE, tag: 'g1a2b3c_0_17', number: 2 }), true);
  assert.equal(holds(gtids, { uuid: SOURCE, tag: 'g1a2b3c_0_17', number: 6 }), false);
});

test('the binlog reader throws an error if a tagged GTID event is corrupt', () => {
  writeFileSync(path, Buffer.from(TAGGED).fill(0, 450, 460));
  assert.throws(() => gtidsIn(new BinlogReader(path)), /binlog is corrupt at offset 418/);
});

test('truncating a large binlog does not block the event loop', async () => {
  const many = Buffer.concat(Array.from({ length: 10_000 }, () => BINLOG.subarray(SECOND)));
  appendFileSync(path, many);
  let turns = 0;
  let isOver = false;
  const turn = (): void => {
    turns += 1;
    if (!isOver) setImmediate(turn);
  };
  setImmediate(turn);
  const perTurn = new Map<number, number>();
  await cutBinlogs([path], () => {
    perTurn.set(turns, (perTurn.get(turns) ?? 0) + 1);
    return false;
  });
  isOver = true;
  const counts = [...perTurn.values()];
  assert.equal(
    counts.reduce((sum, one) => sum + one),
    20_003,
  );
  assert.ok(Math.max(...counts) < 3000, String(counts));
});
