import { Problem } from '../../common/errors/problem.ts';
import { EXIT, pathFrom, print, type Where } from '../../common/terminal/command.ts';
import { printable } from '../../common/terminal/printable.ts';
import { plainProgress, type Progress } from '../../common/terminal/progress.ts';
import type { Cluster } from '../../data/import/cluster.ts';
import { DumpFile } from '../../data/import/dump/file.ts';
import { Refusal } from '../../data/import/errors.ts';
import { Import } from '../../data/import/import.ts';
import { storesLowerCaseNames } from '../../data/import/name-case.ts';
import { check, type Plan } from '../../data/import/plan.ts';
import { stackAt } from '../operations/running-stack.ts';
import { importTarget } from './adapters.ts';
import { transferToOwners } from './import-owners.ts';

interface ImportOptions extends Where {
  readonly database?: string;
  readonly replace?: boolean;
  readonly check?: boolean;
}

export const counted = (count: number, noun: string): string =>
  `${count.toLocaleString('en-US')} ${noun}${count === 1 ? '' : 's'}`;

/** Summarizes the plan, for example as `3 tables, 1 view into shop`. */
export function contents(plan: Plan): string {
  const databases = [...plan.databases.values()];
  const objects = [...Map.groupBy(plan.objects, ({ type }) => type.toLowerCase())];
  const counts = [
    counted(
      databases.reduce((sum, { tables }) => sum + tables.size, 0),
      'table',
    ),
    ...objects.map(([type, { length }]) => counted(length, type)),
  ];
  return printable(`${counts.join(', ')} into ${databases.map(({ target }) => target).join(', ')}`);
}

async function checked(
  file: DumpFile,
  options: ImportOptions,
  progress: Progress,
  lowerCaseNames: boolean,
): Promise<Plan> {
  const onProgress = (): void => progress.busy('Checking', file.progress);
  try {
    const plan = await check(file, { database: options.database, lowerCaseNames, onProgress });
    progress.done('Checking', `the dump would import ${contents(plan)}`);
    return plan;
  } catch (cause) {
    if (!(cause instanceof Refusal)) throw cause;
    throw new Problem(`${cause.message}\nNothing was imported.`, { code: 'IMPORT_REFUSED', cause });
  }
}

const clusterAt = async (where: Where): Promise<Cluster> => (await stackAt(where)).cluster();

/**
 * `holdfast import`: validates an SQL dump and loads it into the cluster.
 * @param path `-` for standard input
 */
export async function importDump(options: ImportOptions, path: string): Promise<number> {
  const started = performance.now();
  // Keep importing if standard output is closed, for example by the reader of a pipe.
  process.stdout.on('error', () => undefined);
  const progress = plainProgress(print);
  let cluster = options.check === true ? undefined : await clusterAt(options);
  try {
    // Fail early if the stack is not running, before reading a large file.
    await cluster?.primary();
    await using file = await DumpFile.open(path === '-' ? path : pathFrom(path));
    let plan = await checked(file, options, progress, false);
    if (cluster === undefined) {
      for (const line of plan.notes.lines()) print(line);
      return EXIT.ok;
    }
    const names = [...plan.databases.values()].map(({ target }) => target);
    const where = await importTarget(options, names);
    if ((where.shard ?? 0) !== (options.shard ?? 0)) {
      cluster.close();
      cluster = await clusterAt(where);
    }
    // The dump was first parsed with case-sensitive names, because the shard was not yet chosen.
    // Parse it again if that shard has lower_case_table_names = 1.
    if (await storesLowerCaseNames(cluster)) plan = await checked(file, options, progress, true);
    const place = where.shard === undefined ? '' : ` on shard ${where.shard}`;
    const replace = options.replace === true;
    const running = new Import({ file, plan, cluster, replace, progress, signal: interruption() });
    await running.run();
    for (const line of plan.notes.lines()) print(line);
    await transferToOwners(where, plan);
    const seconds = ((performance.now() - started) / 1000).toFixed(1);
    print(`Imported ${contents(plan)}${place}: ${counted(running.rows, 'row')} in ${seconds} s.`);
    return EXIT.ok;
  } finally {
    cluster?.close();
  }
}

/**
 * Returns an AbortSignal that fires on SIGINT or SIGTERM, so that the import can clean up. Sending
 * the same signal again ends the process.
 */
export function interruption(): AbortSignal {
  const controller = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => controller.abort());
  return controller.signal;
}
