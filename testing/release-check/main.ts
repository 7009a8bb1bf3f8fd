/*
 * The release check runs the slow tests, drills and upgrades, and prints a table with one row for
 * each. rows.ts lists the rows, run-rows.ts runs them, and results.ts records their results.
 * `.ci/run --full` provides the prerequisites and clusters.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { Command } from 'commander';
import { readResults, record, tableOf } from './results.ts';
import { needsIdleMachine, ROWS, type Row } from './rows.ts';
import { runRows } from './run-rows.ts';

const command = new Command('release-check')
  .description('Prints the table of results, and fails unless every selected row has passed.')
  .argument('[patterns...]', 'regular expressions that select rows by name; default: all')
  .option('--run <place>', 'runs the pending rows of local, cluster or zones instead')
  .option('--pending <place>', 'prints their names instead')
  .option('--failed', 'rows that failed are pending too')
  .option('--again', 'all rows are pending')
  .option('--out <directory>', 'for results and logs', 'drill-reports/release-check')
  .parse();
const options = command.opts<{
  run?: string;
  pending?: string;
  failed?: true;
  again?: true;
  out: string;
}>();

const print = (text: string): void => void process.stdout.write(`${text}\n`);
const git = (...args: string[]): string => execFileSync('git', args, { encoding: 'utf8' }).trim();

function matching(pattern: string): readonly Row[] {
  const rows = ROWS.filter(({ name }) => new RegExp(pattern).test(name));
  if (rows.length === 0)
    command.error(`No row matches "${pattern}". List them with npm run release-check -- --list.`);
  return rows;
}

const selected = command.args.length === 0 ? ROWS : [...new Set(command.args.flatMap(matching))];
const results = readResults(options.out);
const lastOf = ({ name }: Row) => results.get(name)?.at(-1);

function isPending(row: Row): boolean {
  if (!row.name.startsWith(`${options.run ?? options.pending}/`)) return false;
  const status = lastOf(row)?.status;
  if (options.again || status === undefined || status === 'skipped') return true;
  return status === 'failed' && options.failed === true;
}

function currentCommit(): string {
  // Ignore changes in docs/, because the framework compatibility check regenerates a page there.
  const isDirty = git('status', '--porcelain', '--untracked-files=no', '--', ':!docs') !== '';
  return git('rev-parse', '--short', 'HEAD') + (isDirty ? '-dirty' : '');
}

async function runBatches(batches: Iterable<[string, Row[]]>): Promise<void> {
  for (const [title, batch] of batches) {
    print(`Running ${title} …`);
    const commit = currentCommit();
    for await (const result of runRows(batch, options.out)) {
      record(options.out, { ...result, commit });
      const { row, status, seconds, reason, log } = result;
      print(`${row}: ${status}, ${seconds} s${status === 'passed' ? '' : `: ${reason}; ${log}`}`);
    }
  }
}

async function run(rows: readonly Row[], concurrency: number): Promise<void> {
  const batches = Map.groupBy(rows, ({ name, file, test }) => (test === undefined ? name : file));
  // The workers share one iterator, so each batch runs once.
  const queue = batches.entries();
  await Promise.all(Array.from({ length: concurrency }, () => runBatches(queue)));
}

async function runPending(): Promise<void> {
  const concurrency = Number(process.env['TESTS_AT_ONCE'] ?? 1);
  if (!Number.isInteger(concurrency) || concurrency < 1)
    command.error('TESTS_AT_ONCE must be a positive integer.');
  mkdirSync(options.out, { recursive: true });
  const pending = selected.filter(isPending);
  await run(
    pending.filter((row) => !needsIdleMachine(row)),
    concurrency,
  );
  await run(pending.filter(needsIdleMachine), 1);
}

function report(): void {
  const names = selected.map(({ name }) => name).sort();
  const passed = selected.map(lastOf).filter((result) => result?.status === 'passed');
  const commit = currentCommit();
  const older = passed.filter((result) => result?.commit !== commit).length;
  print(tableOf(names, results));
  print(`\n${passed.length} of ${names.length} rows passed, ${older} of them at another commit.`);
  const seconds = selected.reduce((sum, row) => sum + (lastOf(row)?.seconds ?? 0), 0);
  print(`The rows that ran took ${Math.round(seconds / 60)} minutes in total.`);
  if (names.length < ROWS.length) print(`Skipped: ${ROWS.length - names.length} unselected rows.`);
  process.exitCode = passed.length === names.length ? 0 : 1;
}

if (options.run !== undefined) await runPending();
else if (options.pending === undefined) report();
else for (const { name } of selected.filter(isPending)) print(name);
