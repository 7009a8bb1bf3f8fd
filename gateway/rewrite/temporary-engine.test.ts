import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_DIALECT } from '../../common/sql/tokenizer.ts';
import { plainStatement } from '../decide/statements/statement.ts';
import { queryPacket } from '../protocol/packets.ts';
import { withTemporaryEngine } from './temporary-engine.ts';

const sent = (sql: string): string =>
  withTemporaryEngine(queryPacket(sql), plainStatement('other'), DEFAULT_DIALECT).packet.toString(
    'utf8',
    1,
  );

test('rewrites the engine of temporary MEMORY tables to InnoDB', () => {
  for (const form of [
    'CREATE TEMPORARY TABLE t (a INT) ENGINE=%',
    'create temporary table if not exists s.t (memory INT, KEY (memory)) engine % charset utf8mb4',
    "CREATE /*!32302 TEMPORARY */ TABLE t ENGINE'%'SELECT engine = memory FROM cars",
    "CREATE TEMPORARY TABLE `größe` (a INT) COMMENT 'engine=memory', ENGINE = `%`",
    'CREATE PROCEDURE p() BEGIN CREATE TEMPORARY TABLE a (i INT) ENGINE=%; CREATE TEMPORARY TABLE b (i INT) ENGINE=%; END',
  ])
    for (const engine of ['MEMORY', 'heap'])
      assert.equal(sent(form.replaceAll('%', engine)), form.replaceAll('%', 'INNOBASE'));
});

test('does not rewrite ENGINE=MEMORY in permanent tables, expressions or strings', () => {
  for (const sql of [
    'CREATE TABLE temporary (a INT) ENGINE=MEMORY',
    'CREATE TEMPORARY TABLE t (a INT); CREATE TABLE u (a INT) ENGINE=MEMORY',
    "CREATE TEMPORARY TABLE t (engine TEXT, CHECK (engine = 'memory'))",
    "CREATE TEMPORARY TABLE t AS SELECT * FROM cars WHERE engine = 'memory'",
    "CREATE TEMPORARY TABLE t (SELECT * FROM cars) ORDER BY engine = 'memory' LIMIT 1",
    "CALL note('CREATE TEMPORARY TABLE t (a INT) ENGINE=MEMORY')",
    String.raw`SET sql_mode = NO_BACKSLASH_ESCAPES; CALL note('\', ' CREATE TEMPORARY TABLE t ENGINE=MEMORY ')`,
  ])
    assert.equal(sent(sql), sql);
});
