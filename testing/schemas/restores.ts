import { join } from 'node:path';
import { memberDirectory } from '../../common/servers/mysql/files.ts';
import { qualified, quoted } from '../../common/sql/quote.ts';
import { startPrivateMysqld } from '../../data/backup/private-mysqld.ts';
import { connectSql } from '../../drills/harness/sql.ts';
import { testPrograms } from '../harness/servers.ts';
import { type Content, contentOf } from './content.ts';
import type { TestBed } from './test-bed.ts';

/** The stock server's content of each database. */
export type Expected = ReadonlyMap<string, Content>;

/** Restores a new data directory, and reads it on a server of its own. */
export async function restoreEverything(
  bed: TestBed,
  expected: Expected,
  path: string,
  options: readonly string[],
): Promise<void> {
  const data = join(bed.directory, path.replaceAll(' ', '-'));
  if (!(await bed.succeeds(path, 'restore', '--data', data, '--of', bed.stack.dataDir, ...options)))
    return;
  const { mysqld } = await testPrograms();
  const directory = memberDirectory(join(data, 'mysql-0'));
  const server = await startPrivateMysqld({
    mysqld,
    directory,
    signal: new AbortController().signal,
  });
  try {
    await server.query(
      'CREATE USER reader; GRANT SELECT, SHOW VIEW, TRIGGER ON *.* TO reader; SET GLOBAL offline_mode = OFF',
    );
    using reader = await connectSql({
      socketPath: directory.socket,
      user: 'reader',
      multipleStatements: true,
    });
    for (const [database, content] of expected)
      bed.compare(
        path,
        content,
        new Map([['the restored member', await contentOf(reader, database)]]),
      );
  } finally {
    await server.kill();
  }
}

/** Restores a copy of a database, and then the database itself after it was dropped. */
export async function restoreDatabase(
  bed: TestBed,
  database: string,
  content: Content,
  at: string,
): Promise<void> {
  const command = ['restore', 'database', database, '--at', at];
  const copy = `${database}_copy`;
  if (await bed.succeeds('restore database --as', ...command, '--as', copy))
    bed.compare('restore database --as', content, await bed.onMembers(copy));
  await bed.stack.query(`DROP DATABASE ${database}`);
  if (await bed.succeeds('restore database', ...command))
    bed.compare('restore database', content, await bed.onMembers(database));
}

/** Restores a copy of a table, and then the table itself after it was dropped. */
export async function restoreTable(
  bed: TestBed,
  [database, table]: readonly [string, string],
  lines: readonly string[],
  at: string,
): Promise<void> {
  const command = ['restore', 'table', qualified(database, table), '--at', at];
  const compare = async (
    path: string,
    name: string,
    expected: readonly string[],
  ): Promise<void> => {
    const members = [...(await bed.onMembers(database))];
    const only = members.map(
      ([member, content]) => [member, new Map([[table, content.get(name) ?? []]])] as const,
    );
    bed.compare(path, new Map([[table, expected]]), new Map(only));
  };
  using root = await bed.stack.connect();
  const drop = (name: string): Promise<unknown> =>
    root.query(`DROP TABLE IF EXISTS ${qualified(database, name)}`);
  await root.query('SET foreign_key_checks = OFF');
  const copy = `${table}.copy`;
  if (await bed.succeeds('restore table --as', ...command, '--as', quoted(copy)))
    await compare(
      'restore table --as',
      copy,
      lines.filter((line) => !/^(?:trigger|foreign key) /.test(line)),
    );
  await drop(copy);
  await drop(table);
  if (await bed.succeeds('restore table', ...command)) await compare('restore table', table, lines);
}
