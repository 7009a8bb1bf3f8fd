import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DATABASE, EPOCH_TABLE, TABLES } from '../../common/names.ts';
import { type MemberDirectory, memberDirectory } from '../../common/servers/mysql/files.ts';
import { startPrivateMysqld } from '../../data/backup/private-mysqld.ts';
import { connectAsRoot } from '../../drills/harness/stack.ts';
import { readSecrets } from '../../platform/local/stack/data-directory.ts';
import { numbered, pathsIn } from '../../platform/local/stack/layout.ts';
import { testPrograms } from '../harness/servers.ts';
import type { TestStack } from '../harness/test-stack.ts';
import { DAYS, executedOnDay, formerUuid, serverUuids } from './tags.ts';

export const EPOCH = 400;
export const BINLOGS = 2000;
/** As many change feed rows as a purge leaves, and a day of keys at one write in two seconds. */
const ROWS = { changes: 100_000, keys: 43_200 };
const REWINDS_IN_LAST_WEEK = 12;

export const MEMBERS = numbered('mysql').map(({ name }) => name);

const directoriesOf = (dataDir: string): readonly MemberDirectory[] =>
  MEMBERS.map((name) => memberDirectory(pathsIn(dataDir).process(name)));

const uuidOf = ({ data }: MemberDirectory): string =>
  /server-uuid=(\S+)/.exec(readFileSync(join(data, 'auto.cnf'), 'utf8'))?.[1] ?? '';

/** The server UUIDs under which the aged cluster has written. */
export const uuidsIn = (dataDir: string): readonly string[] =>
  serverUuids(directoriesOf(dataDir).map(uuidOf));

/** Gives each member of a running stack its binary logs. MySQL rotates faster before it has tags. */
export async function rotateBinlogs({ dataDir }: TestStack): Promise<void> {
  const rotate = async (member: string): Promise<void> => {
    using root = await connectAsRoot(dataDir, member);
    for (let n = 0; n < BINLOGS; n += 1) await root.query('FLUSH LOCAL BINARY LOGS');
  };
  await Promise.all(MEMBERS.map(rotate));
}

const rows = (count: number): string =>
  `WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ${count})`;

/** The same on every member. The change feed's numbers do not fit in 32 bits. */
const statements = (now: number): string => `SET cte_max_recursion_depth = ${ROWS.changes};
  UPDATE ${EPOCH_TABLE} SET epoch = ${EPOCH};
  INSERT INTO ${DATABASE}.${TABLES.change} (number, table_name, id, was, becomes)
    ${rows(ROWS.changes)} SELECT ${2 ** 32} + n, '${TABLES.property}', n, 0, 0 FROM numbers;
  INSERT INTO ${DATABASE}.idempotency_key (key_hash, body_hash, result, created_at)
    ${rows(ROWS.keys)} SELECT UNHEX(SHA2(n, 256)), UNHEX(SHA2(-n, 256)), JSON_OBJECT('id', n),
      FROM_UNIXTIME(${Math.floor(now / 1000)} - 2 * n) FROM numbers`;

/** Leaves what rewinds leave: the binary logs of former UUIDs, of which mysqld has no link. */
function keepFormerBinlogs({ data, binlogsKept }: MemberDirectory): void {
  const binlog = readFileSync(join(data, 'binlog.000001'));
  for (let n = 0; n < REWINDS_IN_LAST_WEEK; n += 1) {
    const directory = join(binlogsKept, `rewound-${formerUuid(n)}`);
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, 'binlog.000001'), binlog);
  }
}

/** Gives the members of a stopped stack a year's tags, epochs, rows and kept binary logs. */
export async function ageMembers(dataDir: string, signal: AbortSignal): Promise<void> {
  const { mysqld } = await testPrograms();
  const tags = executedOnDay(uuidsIn(dataDir), DAYS);
  const sql = statements(Date.now());
  const { root } = readSecrets(pathsIn(dataDir).secrets).mysql;
  const age = async (directory: MemberDirectory): Promise<void> => {
    const server = await startPrivateMysqld({ mysqld, directory, signal });
    try {
      await server.query(sql);
      // A private mysqld replaces root's password.
      await server.query("ALTER USER 'root'@'localhost' IDENTIFIED BY ?", [root]);
      await server.query('SET GLOBAL gtid_purged = ?', [`+${tags}`]);
    } finally {
      await server.stop();
    }
    keepFormerBinlogs(directory);
  };
  await Promise.all(directoriesOf(dataDir).map(age));
}
