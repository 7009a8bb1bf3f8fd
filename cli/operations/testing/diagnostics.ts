import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { TestContext } from 'node:test';
import type { Connection, ConnectionOptions } from 'mysql2/promise';
import { pathsIn } from '../../../platform/local/stack/layout.ts';
import type { StatementsView } from '../../../platform/sessions/statement-lines.ts';
import type { TestStack } from '../../../testing/harness/test-stack.ts';

/* Steps of sessions.integration.test.ts. It kills the primary after the first two. */

const MEMBERS = ['mysql-0', 'mysql-1', 'mysql-2'];

interface Gateway {
  readonly readPort: number;
  readonly connect: (options?: ConnectionOptions) => Promise<Connection>;
}

/** Runs one statement twice on the primary, and once on a replica. */
export async function runCostlyStatements({ connect, readPort }: Gateway): Promise<void> {
  const [writer, reader] = [await connect(), await connect({ port: readPort })];
  await writer.query('SET @kept = 1');
  for (const [index, session] of [writer, writer, reader].entries())
    await session.query(`SELECT SLEEP(0.1${index + 1}) AS tortoise`);
  await Promise.all([writer.end(), reader.end()]);
}

export async function namesDifferingVariable(stack: TestStack): Promise<void> {
  const primary = await stack.primary();
  using root = await stack.connect(primary);
  await root.query('SET ROLE ALL');
  await root.query("SET PERSIST max_connections = 777, GLOBAL init_connect = 'DO /* hunter2 */ 1'");
  const { operator } = await stack.until(
    'both differences on all members',
    (now) => Object.keys(now.operator?.differingVariables?.[1]?.values ?? {}).length === 3,
  );
  const on = (changed: string | null, others: string) =>
    Object.fromEntries(MEMBERS.map((name) => [name, name === primary ? changed : others]));
  assert.deepEqual(operator?.differingVariables, [
    { name: 'init_connect', values: on(null, '') },
    { name: 'max_connections', values: on('777', '1400') },
  ]);
  for (const { stdout } of await Promise.all([stack.run('status'), stack.run('doctor')])) {
    const text = stdout.replaceAll(/\s+/g, ' ');
    assert.match(text, new RegExp(`differ in max_connections[^.]* 777 on ${primary}`));
    assert.match(text, /set mysql\.config\.max_connections in holdfast\.yaml/);
  }
  await root.query('RESET PERSIST IF EXISTS max_connections');
  await root.query("SET GLOBAL max_connections = 1400, GLOBAL init_connect = ''");
}

export async function listsCostlyStatements(stack: TestStack, t: TestContext): Promise<void> {
  const { operator } = await stack.healthy();
  assert.deepEqual(operator?.differingVariables, []);
  const digests = 'performance_schema.events_statements_summary_by_digest';
  const counts = await Promise.all(
    MEMBERS.map((member) =>
      stack.query(`SELECT COUNT_STAR FROM ${digests} WHERE DIGEST_TEXT LIKE '%tortoise%'`, member),
    ),
  );
  assert.ok(counts.flat().reduce((sum, count) => sum + Number(count), 0) < 3, 'No member forgot');
  assert.deepEqual(await stack.query(`SELECT 1 FROM ${digests} WHERE DIGEST_TEXT LIKE 'DO %'`), []);

  const [text, json] = await Promise.all([
    stack.output('sessions', '--statements'),
    stack.output('sessions', '--statements', '--json'),
  ]);
  t.diagnostic(text);
  assert.match(text, /ms +3 .* shop +SELECT `SLEEP` \(\?\) AS `tortoise`/);
  const { statements, missing } = JSON.parse(json) as StatementsView;
  assert.deepEqual(missing, []);
  const slow = statements.find(({ statement }) => statement?.includes('tortoise'));
  assert.ok(slow !== undefined && slow.totalSeconds >= 0.35 && slow.maxSeconds >= 0.12);
  // Only the test's own statements may be listed. Those without a database created the schema.
  const unexpected = statements.filter(({ database, statement }) =>
    database === 'shop'
      ? /holdfast|_schema|^SET |@`kept`|server_uuid/.test(statement ?? '')
      : !/^(?:CREATE|INSERT|GRANT) .*`shop`/.test(statement ?? ''),
  );
  assert.deepEqual(unexpected, []);
}

export function hasOnlyClientsInSlowLog(stack: TestStack): void {
  const { log } = pathsIn(stack.dataDir);
  const text = MEMBERS.map((member) => readFileSync(log(`${member}-slow`), 'utf8')).join('');
  assert.match(text, /AS tortoise/);
  const own = text
    .split('# Time:')
    .filter((entry) => /User@Host: holdfast_service|^DO (?:SLEEP\(10\)|BENCHMARK|IF)/m.test(entry));
  assert.deepEqual(own, []);
}
