import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { RowDataPacket } from 'mysql2/promise';
import { memberDirectory } from '../../../common/servers/mysql/files.ts';
import { primaryOf } from '../../../drills/stack/members.ts';
import type { Stack } from '../../../drills/stack/stack.ts';
import { replicated, requireSpace } from '../large/fill.ts';
import {
  backupIdle,
  binlogsUploaded,
  purgeBinlogs,
  reseed,
  TIMEOUT_MS,
} from '../large/operations.ts';
import { resetTable, ROWS_PER_GIGABYTE } from '../load/sysbench.ts';
import { StockTools } from '../peers/stock-tools.ts';
import { tuningIn } from '../peers/stock.ts';
import { rowOf, type Row } from '../results.ts';
import type { BenchContext, Case } from '../rounds.ts';
import { APPLICATION, createApplication, logIn } from '../servers/application.ts';
import { runHoldfast } from '../servers/cli.ts';
import { migrate, startSource, urlOf, type Setup } from '../servers/migration.ts';
import { startStack } from '../servers/stack.ts';

/** The ratio of the two sizes. */
const SCALE = 10;
const TABLES = ['sbtest1', 'sbtest2', 'sbtest3', 'sbtest4'] as const;
const LOAD = 'mysql < dump';

/** Each job, and MySQL's own tool for it. */
const JOBS = {
  import: LOAD,
  verify: 'CHECKSUM TABLE',
  status: 'mysqladmin status',
  backup: 'mysqldump',
  restore: LOAD,
  're-seed': 'CLONE INSTANCE',
  'restore table': "mysql < one table's dump",
  'restore database': LOAD,
  migrate: 'mysqldump | mysql',
} as const;

type Job = keyof typeof JOBS;
type Step = Job | (typeof JOBS)[Job];

/** One size of the data, on a stock source, and an empty stack. */
interface Bed extends Setup {
  readonly directory: string;
  /** The rows of each table. */
  readonly rows: number;
  readonly time: (step: Step, work: () => Promise<unknown>) => Promise<void>;
  readonly holdfast: (...args: readonly string[]) => Promise<void>;
}

const sizeText = (gigabytes: number): string => `${Number(gigabytes.toPrecision(3))} GB`;

async function timeTools(bed: Bed, dump: string): Promise<void> {
  const { stack, source, directory, signal, time } = bed;
  const tuning = tuningIn(memberDirectory(join(stack.dataDir, 'mysql-0')).settings);
  await using tools = await StockTools.start(source, tuning, signal);
  const oneTable = join(directory, 'table.sql');
  await time(JOBS.backup, () => tools.dump(dump));
  await tools.dump(oneTable, TABLES[0]);
  await tools.empty();
  await time(JOBS['restore table'], () => tools.load(oneTable));
  await tools.empty();
  await time(LOAD, () => tools.load(dump));
  await time(JOBS.verify, () => tools.checksum(TABLES));
  await time(JOBS.status, () => tools.status());
  await tools.empty();
  await time(JOBS.migrate, () => tools.pipe());
  await time(JOBS['re-seed'], () => tools.clone());
}

/** Runs a statement on the primary, and waits until the replicas have applied everything. */
async function everywhere(
  stack: Stack,
  sql: string,
  signal: AbortSignal,
): Promise<RowDataPacket[]> {
  using primary = await stack.root(await primaryOf(stack, signal));
  const [rows] = await primary.query<RowDataPacket[]>(sql);
  for (const name of stack.memberNames) {
    using member = await stack.root(name);
    await replicated(primary, [member]);
  }
  return rows;
}

/** Checks that a job has copied a table, and lets its background work end before the next job. */
async function settle({ stack, rows, signal }: Bed, table: string): Promise<void> {
  const [found] = await everywhere(stack, `SELECT COUNT(*) AS n FROM ${table}`, signal);
  if (Number(found?.['n']) !== rows) throw new Error(`${table} does not have ${rows} rows.`);
  await binlogsUploaded(stack, signal);
  await backupIdle(stack, signal);
  await stack.waitForHealth(TIMEOUT_MS, signal);
}

async function timeHoldfast(bed: Bed, dump: string): Promise<void> {
  const { stack, signal, time, holdfast } = bed;
  const data = ['--data', stack.dataDir];
  const command = (job: Job, ...args: readonly string[]): Promise<void> =>
    time(job, () => holdfast(...job.split(' '), ...args));
  const table = `${APPLICATION}.${TABLES[0]}`;

  await everywhere(stack, `CREATE DATABASE ${APPLICATION}`, signal);
  await command('import', dump, '--database', APPLICATION, ...data);
  await settle(bed, table);
  await command('verify', ...data);
  await command('status', ...data);
  await command('backup', ...data);
  const at = ['--at', new Date().toISOString()];
  await settle(bed, table);

  // The path must be short, because it will contain Unix sockets.
  const restored = `${stack.dataDir}-restored`;
  await command('restore', '--data', restored, '--of', stack.dataDir).finally(() =>
    rm(restored, { recursive: true, force: true }),
  );
  await purgeBinlogs(stack);
  await time('re-seed', () => reseed(stack, signal));
  await command('restore table', table, '--as', 'copy', ...at, ...data);
  await settle(bed, `${APPLICATION}.copy`);
  await command('restore database', APPLICATION, '--as', 'copy', ...at, ...data);
  await settle(bed, `copy.${TABLES[0]}`);

  for (const name of ['copy', APPLICATION])
    await everywhere(stack, `DROP DATABASE ${name}`, signal);
  await time('migrate', () => migrate(bed, 'start', urlOf(bed, APPLICATION)));
  await settle(bed, table);
}

/** @returns the seconds of each step */
async function measure(context: BenchContext, gigabytes: number): Promise<Map<Step, number>> {
  const { testBed, signal } = context;
  const say = (text: string): void => context.say(`${sizeText(gigabytes)}: ${text}`);
  const directory = testBed.directory(`operations-${gigabytes}`);
  await using servers = new AsyncDisposableStack();
  servers.defer(() => rm(directory, { recursive: true, force: true }));

  say("filling sysbench's tables");
  const source = servers.use(await startSource());
  using root = await source.connect();
  const login = { port: source.port, password: await createApplication(root) };
  const rows = Math.ceil((gigabytes * ROWS_PER_GIGABYTE) / TABLES.length);
  await logIn(login);
  await resetTable(testBed, login, [`--tables=${TABLES.length}`, `--table-size=${rows}`]);

  say('starting a stack');
  const repository = join(directory, 'repository');
  const settings = { HOLDFAST_DATABASE_ONLY: 'true' };
  const { own, stack } = servers.use(await startStack(testBed, { repository, settings }));
  await backupIdle(stack, signal);

  const seconds = new Map<Step, number>();
  const bed: Bed = {
    ...context,
    source,
    stack,
    directory,
    rows,
    holdfast: (...args) => runHoldfast(args, signal, own.env),
    async time(step, work) {
      const startedAt = performance.now();
      await work();
      const elapsed = (performance.now() - startedAt) / 1000;
      seconds.set(step, elapsed);
      say(`${step} took ${elapsed.toFixed(2)} s`);
    },
  };
  const dump = join(directory, 'dump.sql');
  await timeTools(bed, dump);
  await timeHoldfast(bed, dump);
  return seconds;
}

export const operations: Case = {
  name: 'operations',
  says: "import, backup, restores, migrate, verify, re-seed and status: 1 GB (--gigabytes) and a tenth of it, against MySQL's own tools",
  notInProduction: 'its stock servers run without those conditions',
  async run(context) {
    const { gigabytes } = context;
    // The members hold a second copy of the database for a while, and the logs of three loads.
    requireSpace(4 * gigabytes);
    const small = await measure(context, gigabytes / SCALE);
    const large = await measure(context, gigabytes);
    const [smaller, larger] = [sizeText(gigabytes / SCALE), sizeText(gigabytes)];
    const valuesOf = (seconds: typeof small, step: Step): number[] => [seconds.get(step) ?? NaN];
    return (Object.keys(JOBS) as Job[]).flatMap((job): Row[] => {
      const besideTool = (size: string, seconds: typeof small): Row =>
        rowOf(`${job}, ${size}`, 's', valuesOf(seconds, job), {
          what: JOBS[job],
          values: valuesOf(seconds, JOBS[job]),
        });
      return [
        besideTool(smaller, small),
        besideTool(larger, large),
        rowOf(`${job}, growth to ${larger}`, 's', valuesOf(large, job), {
          what: smaller,
          values: valuesOf(small, job),
          target: ['≤', SCALE],
        }),
      ];
    });
  },
};
