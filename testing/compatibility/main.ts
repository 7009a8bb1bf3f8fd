/*
 * `npm run compatibility` runs frameworks and tools through the gateway, compares them with a stock
 * MySQL server, injects faults, and generates docs/reference/compatibility.md.
 *
 * - rows/: how to install and run each client, which is one row of the page's table
 * - applications/: a small application for each framework
 * - trial.ts, operated-stack.ts: one client's test run, and the stack with its faults
 * - page.ts: the generated page
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Argument, Command, InvalidArgumentError } from 'commander';
import { ROOT } from '../../common/paths.ts';
import { reasonOf } from '../../common/terminal/reports.ts';
import { untilInterrupted } from '../../drills/command.ts';
import { missingToolchains } from '../../drills/gateway/toolchains.ts';
import { hardware } from '../figures/tables/record.ts';
import { testPrograms } from '../harness/servers.ts';
import { Stock } from '../oracle/servers/stock.ts';
import { withStack } from './operated-stack.ts';
import { FULL_RUN, pageOf, tableOf, type FaultCounts } from './page.ts';
import { FAULTS, type Context, type Row } from './row.ts';
import { ROWS } from './rows/index.ts';
import { hasPassed, runFaults, Trial } from './trial.ts';

const PAGE = 'docs/reference/compatibility.md';

function count(text: string): number {
  if (!/^\d{1,3}$/.test(text)) throw new InvalidArgumentError('Expected a number from 0 to 999.');
  return Number(text);
}

const command = new Command('npm run compatibility --')
  .description(
    `Runs frameworks and tools through the gateway and its faults. A full run rewrites ${PAGE}.`,
  )
  .addArgument(new Argument('[rows...]', 'default: all').choices(ROWS.map(({ id }) => id)))
  .option('--kills <n>', 'kills of the primary', count, FULL_RUN.kill)
  .option('--switchovers <n>', 'switchovers', count, FULL_RUN.switchover)
  .option('--reloads <n>', 'reloads of the settings', count, FULL_RUN.reload)
  .option('--password-changes <n>', 'password changes', count, FULL_RUN['password change'])
  .option('--out <directory>', "for the gateways' logs", 'drill-reports/compatibility')
  .parse();
const options = command.opts<
  Record<'kills' | 'switchovers' | 'reloads' | 'passwordChanges', number> & { out: string }
>();
const counts: FaultCounts = {
  kill: options.kills,
  switchover: options.switchovers,
  reload: options.reloads,
  'password change': options.passwordChanges,
};

const note = (text: string): void =>
  void process.stdout.write(`[${process.uptime().toFixed(0)} s] ${text}\n`);
const context: Context = { note, signal: untilInterrupted('The run was interrupted.') };

async function install(rows: readonly Row[]): Promise<readonly Trial[]> {
  const trials: Trial[] = [];
  for (const row of rows) {
    const missing = await missingToolchains(row.toolchains);
    if (missing.length > 0) note(`${row.id}: skipped. Install ${missing.join('; ')}.`);
    else trials.push(new Trial(context, row, await row.install(context)));
  }
  return trials;
}

async function run(trials: readonly Trial[]): Promise<void> {
  // Inject the kill faults last, to show that sessions can still fail over after a reload and a
  // password change.
  const faults = FAULTS.toReversed().flatMap((kind) =>
    Array.from({ length: counts[kind] }, () => kind),
  );
  const groups = [...Map.groupBy(trials, ({ row }) => JSON.stringify(row.settings)).values()];
  await using servers = new AsyncDisposableStack();
  const stock = servers.adopt(await Stock.start(), (one) => one.stop());
  // Without this, pt-online-schema-change needs SUPER on the stock server to create its triggers.
  await stock.root.query('SET GLOBAL log_bin_trust_function_creators = ON');
  for (const [index, group] of groups.entries()) {
    const logs = join(options.out, `stack-${index + 1}`);
    note(`Starting a stack for ${group.map(({ row }) => row.id).join(', ')}. Logs: ${logs}`);
    await withStack(context, { settings: group[0]?.row.settings, logs }, async (stack) => {
      for (const trial of group) await trial.setUp(stack, stock);
      await runFaults(context, stack, group, faults);
    });
  }
}

try {
  const trials = await install(
    ROWS.filter(({ id }) => command.args.length === 0 || command.args.includes(id)),
  );
  if (trials.length === 0) throw new Error('every row was skipped');
  await run(trials);
  const results = trials.map(({ result }) => result);
  note(`Results:\n${tableOf(results)}`);
  if (trials.length === ROWS.length && FAULTS.every((kind) => counts[kind] >= FULL_RUN[kind])) {
    const circumstances = `MySQL ${(await testPrograms()).mysqld.version} on ${hardware()}`;
    writeFileSync(join(ROOT, PAGE), pageOf(results, counts, circumstances));
    note(`Wrote ${PAGE}.`);
  } else note(`This was a partial run, so ${PAGE} is unchanged.`);
  process.exitCode = results.every(hasPassed) ? 0 : 1;
} catch (error) {
  process.stderr.write(
    `The compatibility run failed, and ${PAGE} is unchanged: ${reasonOf(error)}\n`,
  );
  process.exitCode = 1;
}
