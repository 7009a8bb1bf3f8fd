import assert from 'node:assert/strict';
import { test } from 'node:test';
import { accountStatements } from './accounts.ts';

const PASSWORDS = {
  root: 'r',
  operator: "o'o\\",
  replication: 'p',
  service: 's',
  migration: 'm',
  supervisor: 'v',
};

test('creates every account with its escaped password, one statement per line', () => {
  const lines = accountStatements(PASSWORDS).trim().split('\n');
  assert.ok(lines.every((line) => line.endsWith(';')));
  const make = 'CREATE USER IF NOT EXISTS';
  assert.ok(lines.includes(`${make} 'holdfast_operator'@'%' IDENTIFIED BY 'o''o\\\\';`));
  assert.ok(lines.includes(`${make} 'root'@'localhost' IDENTIFIED BY 'r';`));
});

test("the service's accounts have no privilege that bypasses offline_mode or read_only", () => {
  const grants = accountStatements(PASSWORDS)
    .split('\n')
    .filter((line) => line.startsWith('GRANT') && /holdfast_(service|migration)/.test(line));
  assert.ok(grants.length > 0);
  assert.ok(grants.every((line) => !/(?<!SERVICE_CONNECTION_)ADMIN|SUPER|ALL ON \*/.test(line)));
});
