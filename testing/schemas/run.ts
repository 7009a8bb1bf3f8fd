import type { ConnectionOptions } from 'mysql2/promise';
import type { HistoryEntry } from '../../common/history/entry.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import type { Session } from '../../drills/sql/schemas/generate.ts';
import { applyToBoth } from './apply.ts';
import type { Content } from './content.ts';
import { importDatabase } from './import.ts';
import { migrate } from './migration.ts';
import { type Expected, restoreDatabase, restoreEverything, restoreTable } from './restores.ts';
import { READER, TestBed, MEMBERS } from './test-bed.ts';

/* Sends schemas through every path on which holdfast copies data, and compares each copy with a stock server. */

export const PATHS = [
  'replication',
  'reader',
  're-seed',
  'restore',
  'restore-table',
  'restore-database',
  'import',
  'migration',
  'verify',
] as const;

export interface Run {
  /** The sessions of each schema, by its seed. */
  readonly schemas: ReadonlyMap<number, readonly Session[]>;
  /** Default: all. */
  readonly paths?: readonly string[] | undefined;
  /** Chooses the tables of a database for `restore table`. Each takes two restores of a whole backup. */
  readonly tables: (content: Content) => readonly string[];
  readonly log: (line: string) => void;
}

/** Schemas share databases, because each restore and each import takes one database and several seconds. */
const SCHEMAS_PER_DATABASE = 50;
/** Fewer, because a migration starts again after each table that it refuses. */
const SCHEMAS_PER_MIGRATION = 25;
/** The sessions after these reach a restore and a migration through the binary log. */
const EARLY_SESSIONS = 3;

const earlier = (sessions: readonly Session[]): readonly Session[] =>
  sessions.slice(0, EARLY_SESSIONS);
const later = (sessions: readonly Session[]): readonly Session[] => sessions.slice(EARLY_SESSIONS);

const groupsOf = <T>(list: readonly T[], size: number): readonly (readonly T[])[] => [
  ...Map.groupBy(list, (_, at) => Math.floor(at / size)).values(),
];

interface Database {
  readonly name: string;
  readonly login: ConnectionOptions;
  readonly schemas: readonly (readonly [seed: number, sessions: readonly Session[]])[];
}

async function createDatabases(
  bed: TestBed,
  schemas: Run['schemas'],
): Promise<readonly Database[]> {
  const databases: Database[] = [];
  for (const [index, group] of groupsOf([...schemas], SCHEMAS_PER_DATABASE).entries()) {
    const name = `generated_${index}`;
    await bed.stock.sql(`CREATE DATABASE ${name}`);
    const { stdout } = await bed.holdfast('database', 'create', name, '--json');
    const { host, port, user, password } = JSON.parse(stdout) as Required<ConnectionOptions>;
    databases.push({ name, schemas: group, login: { host, port, user, password, database: name } });
  }
  return databases;
}

async function write(
  bed: TestBed,
  databases: readonly Database[],
  select: typeof earlier,
): Promise<void> {
  const counts = { statements: 0, refusals: 0 };
  const writeTo = async ({ name, login, schemas }: Database): Promise<void> => {
    for (const [seed, sessions] of schemas)
      for (const session of select(sessions)) {
        const { differences, refusals } = await applyToBoth(session, login, bed.stockLogin(name));
        if (differences.length > 0) bed.report(`gateway: seed ${seed}`, differences);
        counts.statements += session.length;
        counts.refusals += refusals;
      }
  };
  await Promise.all(databases.map(writeTo));
  bed.log(`gateway: refused ${counts.refusals} of ${counts.statements} statements`);
}

const serverIds = ({ stack }: TestBed): Promise<readonly string[]> =>
  Promise.all(
    MEMBERS.map(async (member) => (await stack.query('SELECT @@server_uuid', member)).join()),
  );

/** The cluster repairs a replica and retries a backup by itself, after which only these events show the fault. */
const FAULTS = ['DATA_DIFFERS', 'APPLIER_FAILED', 'BACKUP_FAILED'];

async function reportFaults(bed: TestBed): Promise<void> {
  const { stdout } = await bed.holdfast('events', '--json');
  const { events } = JSON.parse(stdout) as { events: readonly HistoryEntry[] };
  for (const { code, at, text } of events)
    if (FAULTS.includes(code)) bed.report(`event: ${code} at ${at}`, [text]);
}

/** Has a replica re-seeded, by writing to it. @returns its name */
async function reseed(bed: TestBed): Promise<string> {
  const { stack } = bed;
  const member = (await stack.primary()) === MEMBERS[2] ? MEMBERS[1] : MEMBERS[2];
  const before = (await serverIds(bed)).join();
  using root = await stack.connect(member);
  await root.query('SET GLOBAL super_read_only = OFF');
  await root.query('CREATE DATABASE errant');
  await waitFor('the re-seed', async () => (await serverIds(bed)).join() !== before, 300_000, 500);
  await stack.healthy();
  return member;
}

/** Takes the tables with the most rows and generated columns, which have the most to lose. */
export function richest(content: Content, count: number): readonly string[] {
  const score = (lines: readonly string[]): number =>
    lines.filter((line) => line.startsWith('row ')).length *
    lines.filter((line) => line.includes(' GENERATED')).length;
  return [...content]
    .sort(([, one], [, other]) => score(other) - score(one))
    .slice(0, count)
    .map(([name]) => name);
}

const needsBackups = (paths: readonly string[]): boolean =>
  paths.some((path) => path.startsWith('restore'));

/** Writes the schemas through the gateway. @returns what the stock server has afterward */
async function fill(
  bed: TestBed,
  databases: readonly Database[],
  paths: readonly string[],
): Promise<Expected> {
  // Restores must be possible even if the later full backups are discarded.
  if (needsBackups(paths))
    await bed.stack.until('the first backup', ({ backup }) => typeof backup?.provenAt === 'string');
  await write(bed, databases, earlier);
  if (needsBackups(paths)) await bed.succeeds('backup', 'backup');
  await write(bed, databases, later);
  return new Map(
    await Promise.all(databases.map(async ({ name }) => [name, await bed.onStock(name)] as const)),
  );
}

/** @returns the findings, each with its path, seed, table and differing rows */
export async function runSchemas({
  schemas,
  paths = PATHS,
  tables,
  log,
}: Run): Promise<readonly string[]> {
  await using bed = await TestBed.start(log, paths.includes('reader'));
  // A migration writes its own databases on the stock server.
  const onlyMigrates = paths.every((path) => path === 'migration' || path === 'verify');
  const databases = onlyMigrates ? [] : await createDatabases(bed, schemas);
  const expected = await fill(bed, databases, paths);
  const at = new Date().toISOString();
  if (needsBackups(paths))
    await bed.stack.until('the archive', ({ backup }) => (backup?.restorableUntil ?? '') > at);
  log(
    `${schemas.size} schemas have ${[...expected.values()].reduce((sum, { size }) => sum + size, 0)} tables and views`,
  );
  const each = async (work: (name: string, content: Content) => Promise<void>): Promise<void> => {
    for (const [name, content] of expected) await work(name, content);
  };
  const steps: Readonly<Record<(typeof PATHS)[number], () => Promise<void>>> = {
    replication: () =>
      each(async (name, content) => bed.compare('replication', content, await bed.onMembers(name))),
    reader: () =>
      each(async (name, content) =>
        bed.compare('reader', content, await bed.onMembers(name, [READER])),
      ),
    're-seed': async () => {
      const member = await reseed(bed);
      await each(async (name, content) =>
        bed.compare('re-seed', content, await bed.onMembers(name, [member])),
      );
    },
    restore: async () => {
      await bed.succeeds('backup', 'backup');
      await Promise.all([
        restoreEverything(bed, expected, 'full restore', []),
        restoreEverything(bed, expected, 'PITR', ['--at', at]),
      ]);
    },
    'restore-table': () =>
      each(async (name, content) => {
        for (const table of tables(content))
          await restoreTable(bed, [name, table], content.get(table) ?? [], at);
      }),
    'restore-database': () => each((name, content) => restoreDatabase(bed, name, content, at)),
    import: () => each((name) => importDatabase(bed, name)),
    migration: async () => {
      for (const [index, group] of groupsOf([...schemas.values()], SCHEMAS_PER_MIGRATION).entries())
        await migrate(bed, `moved_${index}`, group.flatMap(earlier), group.flatMap(later));
    },
    verify: async () => void (await bed.succeeds('verify', 'verify')),
  };
  for (const path of PATHS.filter((one) => paths.includes(one))) {
    const started = performance.now();
    await steps[path]();
    log(`${path}: ${((performance.now() - started) / 1000).toFixed(0)} s`);
  }
  await reportFaults(bed);
  return bed.findings;
}
