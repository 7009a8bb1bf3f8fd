import assert from 'node:assert/strict';
import { test } from 'node:test';
import { printable, statementKind } from './text.ts';

test("statementKind returns only a statement's leading keywords, without comments or values", () => {
  assert.equal(
    statementKind("/* token=abc */ alter table users add pin int default '1234'"),
    'ALTER TABLE',
  );
  assert.equal(statementKind("CREATE USER a IDENTIFIED BY 'secret'"), 'CREATE');
  assert.equal(statementKind('FLUSH /*!40101 TABLES */'), 'FLUSH TABLES');
  assert.equal(statementKind('/* a comment that was cut off: secret'), null);
  assert.equal(statementKind(null), null);
});

test('printable replaces control characters and Unicode bidirectional marks with question marks', () => {
  assert.equal(printable('a\u001b[2J\n\u202eü'), 'a?[2J??ü');
});
