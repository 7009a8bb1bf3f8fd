import { Problem } from '../../common/errors/problem.ts';
import { storedName } from '../../common/mysql/stored-names.ts';
import { EXIT, print, UsageError, type Where } from '../../common/terminal/command.ts';
import { plainProgress } from '../../common/terminal/progress.ts';
import { targetOf } from '../../data/backup/repository/catalog.ts';
import type { Cluster, Root } from '../../data/import/cluster.ts';
import { Existing } from '../../data/import/collisions.ts';
import { cleanUp } from '../../data/import/connect.ts';
import { DumpFile } from '../../data/import/dump/file.ts';
import { Import } from '../../data/import/import.ts';
import { storesLowerCaseNames } from '../../data/import/name-case.ts';
import { check, Plan } from '../../data/import/plan.ts';
import { asRootOnPrimary } from '../../data/import/primary.ts';
import { brokenKeys, missingDefiners } from '../../data/table-restore/references.ts';
import { type ExportRequest, UNREPLICATED_VARIABLES } from '../../data/table-restore/request.ts';
import { importTarget } from '../database/adapters.ts';
import { transferToOwners } from '../database/import-owners.ts';
import { contents, counted, interruption } from '../database/import.ts';
import { platformAt, stackAt } from '../operations/running-stack.ts';
import { type Name, nameText, parseName } from './names.ts';

/*
 * `holdfast restore table` and `restore database` restore a backup on a temporary server, dump what
 * the running cluster lacks, and import that. They never change a table or an object that exists.
 */

interface Options extends Where {
  readonly at?: number | 'now';
  readonly before?: string;
  readonly cluster?: string;
  readonly as?: string;
}

interface Job {
  readonly options: Options;
  readonly cluster: Cluster;
  readonly from: Name;
  readonly to: Name;
  readonly lowerCaseNames: boolean;
}

export const restoreTable = (options: Options, name: string): Promise<number> => {
  const from = parseName(name, 'table');
  return restore(options, from, parseName(options.as ?? name, 'table', from.database));
};

export const restoreDatabase = (options: Options, name: string): Promise<number> =>
  restore(options, parseName(name, 'database'), parseName(options.as ?? name, 'database'));

async function restore(given: Options, from: Name, to: Name): Promise<number> {
  if (given.at === undefined && given.before === undefined)
    throw new UsageError(
      'Choose the recovery point with --at TIME, --at now or --before GTID. npx holdfast backup changes lists times and GTIDs.',
    );
  targetOf(given);
  // Continue if standard output is closed, as an import does.
  process.stdout.on('error', () => undefined);
  const options = { ...given, ...(await importTarget(given, [from.database, to.database])) };
  const cluster = await (await stackAt(options)).cluster();
  try {
    const lowerCaseNames = await storesLowerCaseNames(cluster);
    const stored = ({ database, table }: Name): Name => ({
      database: storedName(database, lowerCaseNames),
      table: table && storedName(table, lowerCaseNames),
    });
    await run({ options, cluster, from: stored(from), to: stored(to), lowerCaseNames });
    return EXIT.ok;
  } finally {
    cluster.close();
  }
}

async function run(job: Job): Promise<void> {
  const { options, cluster, from, to, lowerCaseNames } = job;
  const started = performance.now();
  const signal = interruption();
  const progress = plainProgress(print);
  const existing = await asRootOnPrimary(cluster, (root) => namesIn(root, to.database));
  const isThere = (type: string): boolean => existing.includes(`${type} ${to.table ?? ''}`);
  if (isThere('TABLE') || isThere('VIEW')) return await refuse(job);
  const isCopy = from.database !== to.database || from.table !== to.table;
  const request = { ...from, target: targetOf(options), cluster: options.cluster, isCopy };
  const globals = await asRootOnPrimary(cluster, globalsOf);
  const exporter = await platformAt(options).exporter();
  await using file = await DumpFile.from(
    exporter({ ...request, newTable: to.table, existing, globals }, signal),
  );
  const onProgress = (): void => progress.busy('Checking', file.progress);
  // The original's account has no privileges on a copy, so a copy's objects get another definer.
  const reading = {
    database: to.database,
    lowerCaseNames,
    isRestore: true,
    keepsDefiners: !isCopy,
  };
  const plan = await check(file, { ...reading, onProgress });
  const tables = [...plan.databases.values()].flatMap((one) => [...one.tables.keys()]);
  if (tables.length + plan.objects.length === 0 && existing.length > 0) return await refuse(job);
  signal.throwIfAborted();
  const running = new Import({
    file,
    plan,
    cluster,
    replace: false,
    progress,
    signal,
  });
  await running.run().catch(reworded);
  const keepsAll = plan.objects.every(
    ({ definerClause }) => definerClause?.text.includes('holdfast_definer_') === false,
  );
  if (!keepsAll) await transferToOwners(options, plan);
  const keys = await asRootOnPrimary(cluster, (root) => brokenKeys(root, to.database, tables));
  const lost = await asRootOnPrimary(cluster, (root) => missingDefiners(root, to.database));
  for (const account of lost)
    plan.notes.add('Warning: stored objects fail until you create their definers', account);
  for (const line of notesOn(plan, to.table === undefined ? existing : [], keys)) print(line);
  const seconds = ((performance.now() - started) / 1000).toFixed(1);
  print(`Restored ${contents(plan)}: ${counted(running.rows, 'row')} in ${seconds} s.`);
}

/** Replaces the import's advice on its own options. */
function reworded(error: unknown): never {
  if (error instanceof Problem)
    error.message = error.message
      .replace(/Add --replace .*/, 'Restore under another name with --as.')
      .replace(
        /import (?:into another database )?with --database NAME/,
        'restore under another name with --as',
      );
  throw error;
}

async function globalsOf(root: Root): Promise<ExportRequest['globals']> {
  const pairs = UNREPLICATED_VARIABLES.map((name) => `'${name}', @@global.${name}`);
  const [globals = {}] = await root<ExportRequest['globals']>(
    `SELECT JSON_OBJECT(${pairs.join()})`,
  );
  return globals;
}

async function namesIn(root: Root, database: string): Promise<readonly string[]> {
  const plan = new Plan(database);
  plan.database(database);
  const entries = (await Existing.read(root, plan)).in(database);
  return entries.flatMap(([type, , name]) => (type === 'DATABASE' ? [] : `${type} ${name}`));
}

function notesOn(plan: Plan, kept: readonly string[], keys: readonly string[]): readonly string[] {
  const { notes } = plan;
  for (const name of kept.filter((one) => !one.startsWith('TRIGGER')))
    notes.add(
      'Left as they are, because they exist',
      name.replace(/^\w+/, (type) => type.toLowerCase()),
    );
  for (const { type, name } of plan.objects)
    if (type === 'EVENT') notes.add('Restored as disabled; enable them with ALTER EVENT', name);
  for (const key of keys)
    notes.add('Warning: rows lack their parent rows, and so violate the foreign keys', key);
  return notes.lines();
}

/** Also removes what a killed restore has left, which may be why there is nothing to restore. */
async function refuse({ options, cluster, to }: Job): Promise<never> {
  await cleanUp(cluster, plainProgress(print));
  const what = to.table === undefined ? `Everything in ${nameText(to)}` : nameText(to);
  throw new Problem(
    `${what} already exists, and a restore overwrites nothing. If an interrupted restore created it, ` +
      `it is complete. Otherwise choose ${options.as === undefined ? 'a' : 'another'} new name with --as, and copy the rows that you need from there.`,
    { code: 'RESTORE_FAILED' },
  );
}
