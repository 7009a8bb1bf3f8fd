/*
 * `npm run oracle` is a differential test of the gateway. It runs the same SQL sessions on a stock
 * (standalone, default) MySQL server and through the gateway across a fault, and compares them.
 *
 * - `generate/` creates random schemas and scripts, and `plan.ts` chooses their fault points.
 * - `servers/` starts the servers and injects faults. `client/` is an independent MySQL client.
 * - `oracle.ts` runs a round, `judge/` compares its results, and `shrink.ts` minimizes failures.
 */

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, delimiter, join, resolve } from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import { testPrograms } from '../harness/servers.ts';
import type { Verdict } from './judge/verdict.ts';
import { Oracle, type Round } from './oracle.ts';
import { planRound } from './plan.ts';
import { distinctFailures, fileNameOf, fileOf, findingsOf, summary } from './report.ts';
import { hasFault, type Mode, type ScriptedSession } from './script.ts';
import { shrink } from './shrink.ts';
import { parseSession } from './sql-file.ts';

const SESSIONS_WITHOUT_FAULT_PER_ROUND = 100;

function count(text: string): number {
  if (!/^\d+$/.test(text)) throw new InvalidArgumentError('Expected a whole number.');
  return Number(text);
}

const command = new Command('npm run oracle --')
  .description('Compares sessions through the gateway, across faults, with a stock MySQL server.')
  .argument('[files...]', 'run these .sql files instead of generated sessions')
  .option('--seed <n>', 'determines the sessions', count, 1)
  .option('--sessions <n>', 'sessions that meet a fault, at least', count, 800)
  .option('--faults <n>', 'every fourth is a switchover, the others are kills', count, 4)
  .option('--points <n>', 'fault points for each script (default: all)', count)
  .option('--without-fault <n>', 'further sessions on each port', count, 100)
  .option('--shrink <n>', 'how many failures to shrink', count, 8)
  .option('--mysql <directory>', 'the bin directory of another MySQL series')
  .option('--out <directory>', 'for the .sql files of failures', 'drill-reports/oracle')
  .parse();
const options = command.opts<
  Record<'seed' | 'sessions' | 'faults' | 'withoutFault' | 'shrink', number> & {
    points?: number;
    mysql?: string;
    out: string;
  }
>();
if (options.points === 0) command.error('--points must be at least 1.');

const print = (text: string): void =>
  void process.stdout.write(`[${process.uptime().toFixed(0)} s] ${text}\n`);

function save(failures: readonly Verdict[], directory: string): void {
  for (const failure of failures) {
    const path = join(directory, fileNameOf(failure));
    mkdirSync(directory, { recursive: true });
    writeFileSync(path, fileOf(failure));
    print(`  ${path}`);
  }
}

type Batch = readonly [Mode, readonly ScriptedSession[]];

async function* generated({ stock }: Oracle): AsyncGenerator<Batch> {
  let round = 1;
  for (let done = 0; round <= options.faults; round += 1) {
    const mode = round % 4 === 0 ? 'switchover' : 'kill';
    const sessions = Math.max(1, (options.sessions * round) / options.faults - done);
    const planned = await planRound(stock, { ...options, round, mode, sessions });
    done += planned.length;
    yield [mode, planned];
  }
  for (const mode of ['write-port', 'read-port'] as const)
    for (let left = options.withoutFault; left > 0; round += 1) {
      const sessions = Math.min(left, SESSIONS_WITHOUT_FAULT_PER_ROUND);
      left -= sessions;
      yield [mode, await planRound(stock, { ...options, round, mode, sessions })];
    }
}

async function run(
  oracle: Oracle,
  batches: AsyncIterable<Batch> | Iterable<Batch>,
): Promise<number> {
  const rounds: (Round & { readonly mode: Mode })[] = [];
  for await (const [mode, sessions] of batches) {
    const round = await oracle.round(mode, sessions);
    rounds.push({ ...round, mode });
    print(`${rounds.length}. ${mode}: ${summary([round])}`);
    for (const { kind, text } of round.violations) print(`  contention, ${kind}: ${text}`);
    save(distinctFailures([round]), options.out);
  }
  for (const [name, group] of Map.groupBy(rounds, ({ mode }) => (hasFault(mode) ? 'faults' : mode)))
    print(`Total, ${name}: ${summary(group)}`);
  print(`Recoveries in the gateways' metrics: ${JSON.stringify(await oracle.bed.recoveries())}`);

  const rank = ({ finding }: Verdict): number =>
    Number(finding?.kind !== 'silent') + Number(finding?.field !== 'table rows');
  const worst = distinctFailures(rounds)
    .toSorted((a, b) => rank(a) - rank(b))
    .slice(0, options.shrink);
  for (const [mode, failures] of Map.groupBy(worst, ({ session }) => session.mode)) {
    print(`Shrinking ${failures.length} (${mode})`);
    save(await shrink(oracle, mode, failures), join(options.out, 'shrunk'));
  }
  return findingsOf(rounds).length === 0 ? 0 : 1;
}

const files = command.args.map((path) =>
  parseSession(basename(path).split('.')[0] ?? path, readFileSync(path, 'utf8')),
);
if (options.mysql !== undefined) {
  if (!existsSync(join(options.mysql, 'mysqld'))) command.error(`${options.mysql} has no mysqld.`);
  process.env['PATH'] = `${resolve(options.mysql)}${delimiter}${process.env['PATH']}`;
}
const oracle = await Oracle.start();
try {
  print(`MySQL ${(await testPrograms()).mysqld.version}, seed ${options.seed}`);
  process.exitCode = await run(
    oracle,
    files.length > 0 ? Map.groupBy(files, ({ mode }) => mode) : generated(oracle),
  );
} finally {
  await oracle.stop();
}
