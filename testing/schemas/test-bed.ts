import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { ConnectionOptions } from 'mysql2/promise';
import { loadTimeZones } from '../../common/servers/mysql/time-zones/time-zones.ts';
import { type Ended, startCli, untilPrinted } from '../../drills/harness/cli.ts';
import { connectAsRoot } from '../../drills/harness/stack.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { seedOf } from '../../drills/sql/schemas/generate.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { type PlainServer, startPlainServer } from '../harness/stock-server.ts';
import { TestStack } from '../harness/test-stack.ts';
import { type Content, contentOf, differences } from './content.ts';

export const MEMBERS = ['mysql-0', 'mysql-1', 'mysql-2'] as const;
export const READER = 'reader-0';

/** The members' way to enforce foreign keys, which is the only one before MySQL 9.6. */
const STOCK_CONFIG = 'loose_innodb_native_foreign_keys = ON';
/**
 * The stock server's cache sizes. A table that is evicted reuses the AUTO_INCREMENT values that failed
 * inserts had reserved, so servers with other sizes number later rows differently.
 */
const SETTINGS = `platforms: [local]
mysql: { config: { table_definition_cache: 2000, table_open_cache: 4000 } }
`;
const SHOWN_LINES = 8;
const CATCH_UP_SECONDS = 120;

/** A stack, a stock server as its oracle, and the differences that were found between them. */
export class TestBed implements AsyncDisposable {
  readonly stock: PlainServer;
  readonly stack: TestStack;
  /** For files that are deleted with the bed. */
  readonly directory: string;
  readonly findings: string[] = [];
  readonly log: (line: string) => void;

  private constructor(stock: PlainServer, stack: TestStack, log: TestBed['log']) {
    this.stock = stock;
    this.stack = stack;
    this.directory = dirname(stack.dataDir);
    this.log = log;
  }

  static async start(log: TestBed['log'], hasReader = false): Promise<TestBed> {
    const directory = temporaryDirectory('holdfast-');
    writeFileSync(
      join(directory, 'holdfast.yaml'),
      `${SETTINGS}readers: { replicas: ${Number(hasReader)} }`,
    );
    const env = {
      INIT_CWD: directory,
      BACKUP_REPOSITORY: join(directory, 'repository'),
      HOLDFAST_DATABASE_ONLY: 'true',
    };
    const stack = await TestStack.create({ dataDir: join(directory, 'data'), env });
    const ready = untilPrinted(stack.launch(), /^ready in /m);
    process.once('exit', () => stack.supervisor.child.kill());
    const [stock] = await Promise.all([startPlainServer({ config: STOCK_CONFIG }), ready]);
    await loadTimeZones({ member: { name: 'stock', ...stock.login }, ...stock.login });
    await waitFor(
      'the time zones',
      async () => (await stack.query('SELECT 1 FROM mysql.time_zone LIMIT 1')).length > 0,
    );
    // The reader must get the schemas from the binary log, and not from its clone.
    if (hasReader) await stack.healthy();
    return new TestBed(stock, stack, log);
  }

  stockLogin(database: string): ConnectionOptions {
    return { socketPath: this.stock.socketPath, user: 'root', database };
  }

  /** Runs a command. The last `--data` counts. */
  holdfast(...args: readonly string[]): Promise<Ended> {
    return startCli(['--data', this.stack.dataDir, ...args], { HOLDFAST_SOURCE_PASSWORD: 'mover' })
      .ended;
  }

  /** Runs a command, and records a finding if it fails. */
  async succeeds(path: string, ...args: readonly string[]): Promise<boolean> {
    const { code, stdout, stderr } = await this.holdfast(...args);
    if (code !== 0)
      this.report(`${path}: holdfast ${args.join(' ')} failed`, [`${stdout}${stderr}`.trim()]);
    return code === 0;
  }

  report(subject: string, details: readonly string[]): void {
    const more =
      details.length > SHOWN_LINES ? [`… and ${details.length - SHOWN_LINES} more lines`] : [];
    const finding = [subject, ...details.slice(0, SHOWN_LINES), ...more].join('\n  ');
    this.findings.push(finding);
    this.log(finding);
  }

  async onStock(database: string): Promise<Content> {
    using root = await this.stock.connect();
    return await contentOf(root, database);
  }

  /** Reads a database on each member, once that has all of the primary's transactions. */
  async onMembers(
    database: string,
    members: readonly string[] = MEMBERS,
  ): Promise<ReadonlyMap<string, Content>> {
    const [executed] = await this.stack.query('SELECT @@global.gtid_executed');
    const read = async (member: string): Promise<readonly [string, Content]> => {
      using root = await connectAsRoot(this.stack.dataDir, member, { multipleStatements: true });
      await root.query('DO WAIT_FOR_EXECUTED_GTID_SET(?, ?)', [executed, CATCH_UP_SECONDS]);
      return [member, await contentOf(root, database)];
    };
    return new Map(await Promise.all(members.map(read)));
  }

  /** Records a finding for each table that differs on any of the servers. */
  compare(path: string, expected: Content, servers: ReadonlyMap<string, Content>): void {
    const tables = new Set(
      [expected, ...servers.values()].flatMap((content) => [...content.keys()]),
    );
    for (const table of tables) {
      const results = [...servers].map(([server, content]) => ({
        server,
        lines: differences(expected.get(table) ?? [], content.get(table) ?? []),
      }));
      const wrong = results.filter(({ lines }) => lines.length > 0);
      const names = wrong.map(({ server }) => server).join(', ');
      if (wrong[0])
        this.report(`${path}: seed ${seedOf(table)}, table ${table}, on ${names}`, wrong[0].lines);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stack.discard();
    await this.stock[Symbol.asyncDispose]();
  }
}
