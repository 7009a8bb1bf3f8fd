import { cpSync, existsSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { reasonOf, stampNow } from '../../common/terminal/reports.ts';
import { pathsIn } from '../../platform/local/stack/layout.ts';
import type { ChaosOptions } from '../options.ts';
import type { FaultRecord, Fault, Stage } from '../scenario.ts';
import { describeFinding, writeFailureReport } from '../sql/index.ts';
import { differences } from '../stack/members.ts';
import type { Round, RoundResult } from './chaos.ts';
import type { Comparison } from './comparison.ts';
import type { IdleConnections } from './idle-connections.ts';
import { untilHealed, type Servers } from './servers.ts';
import type { SqlChecks, SqlRound } from './sql-checks.ts';

interface Context {
  readonly servers: Servers;
  readonly sql: SqlChecks;
  readonly comparison: Comparison;
  readonly pool: IdleConnections | null;
  readonly options: ChaosOptions;
  readonly healMs: number;
}

/** Runs a round with SQL clients, and saves a report if it fails. */
export async function playRound(round: Round<Stage>, context: Context): Promise<RoundResult> {
  const { sql, comparison, pool, options } = context;
  let checked: SqlRound | undefined;
  // The commits of other clients would reveal a hung disk that a TRUNCATE hides.
  const mayOthersWrite = round.isTruncating !== true;
  const observe = (): Promise<FaultRecord> => sql.observe(round, (result) => (checked = result));
  const fault: Fault = () => pool?.during(observe, mayOthersWrite) ?? observe();
  const hasApi = options.sqlOnly !== true && mayOthersWrite;
  const others = await (hasApi ? round.underApiLoad(fault) : withoutApi(fault, context));
  const result = {
    ...others,
    evidence: others.evidence.length > 0 ? others.evidence : (checked?.evidence ?? []),
    complaints: [
      ...(checked?.findings ?? []).map((one) => describeFinding(one)),
      ...(pool?.takeViolations() ?? []),
      ...(await comparison.takeViolations()),
      ...others.complaints,
    ],
    operations: checked?.history.operations ?? [],
  };
  if (result.complaints.length === 0) return result;
  return { ...result, advice: saveFailure(round, result, checked, context) };
}

async function withoutApi(fault: Fault, { servers, healMs }: Context): Promise<RoundResult> {
  const { signal } = servers.writable;
  try {
    await untilHealed(servers, healMs);
    const { evidence } = await fault(servers.writable);
    const complaints = await differences(await servers.copies(), healMs, signal);
    return { evidence, complaints, isBroken: false };
  } catch (error) {
    signal.throwIfAborted();
    return { evidence: [], complaints: [reasonOf(error)], isBroken: true };
  }
}

/** @returns the lines that say where the report is, and how to repeat the round */
function saveFailure(
  { number, name }: Round<Stage>,
  { evidence, complaints }: RoundResult,
  checked: SqlRound | undefined,
  { servers, options }: Context,
): readonly string[] {
  const { seed, out, sqlOnly, sites, production, slack } = options;
  const directory = join(out, `chaos-seed-${seed}-round-${number}-${stampNow()}`);
  for (const [name, dataDir] of Object.entries(servers.dataDirs)) {
    const { logs, history } = pathsIn(dataDir);
    for (const path of [logs, ...Object.values(history)].filter(existsSync))
      cpSync(path, join(directory, name, basename(path)), { recursive: true });
  }
  const command = [
    `npx holdfast chaos --seed ${seed} --round ${number}`,
    ...(sites === true ? ['--sites'] : sqlOnly === true ? ['--sql-only'] : []),
    ...(production === true ? ['--production'] : []),
    ...(slack === 1 ? [] : [`--slack ${slack}`]),
  ].join(' ');
  writeFileSync(
    join(directory, 'round.txt'),
    `${[command, name, ...evidence, ...complaints].join('\n')}\n`,
  );
  return [
    checked === undefined
      ? `Logs: ${directory}`
      : `Timeline: ${writeFailureReport(directory, { seed, ...checked, history: { ...checked.history, round: number } })}`,
    `Repeat: ${command}`,
  ];
}
