import { missingForPreload } from '../harness/preload.ts';
import type { ChaosOptions } from '../options.ts';
import type { Stage } from '../scenario.ts';
import { OwnStages, type SharedContext } from '../stages.ts';
import {
  runChaos,
  type ChaosResult,
  type ChaosPlan,
  type Round,
  type RoundResult,
} from './chaos.ts';
import { Comparison } from './comparison.ts';
import { GATEWAYS } from './fault-parts.ts';
import type { Abilities } from './generate.ts';
import { hostsOf } from './hosts.ts';
import { IdleConnections } from './idle-connections.ts';
import { inject } from './inject.ts';
import { kindsFor } from './kinds.ts';
import { Network } from './network.ts';
import { playRound } from './round.ts';
import { oneStack } from './servers.ts';
import { SqlChecks, STALE_READ_MS } from './sql-checks.ts';

/** Finds the faults that this machine can inject, and reports the others. */
export function findAbilities({ note }: SharedContext): {
  readonly abilities: Abilities;
  readonly skipped: readonly string[];
} {
  const [forCuts, forDisks] = [Network.missingPrerequisite(), missingForPreload()];
  const skipped = [
    ...(forCuts === undefined ? [] : [`generated network cuts, which require ${forCuts}`]),
    ...(forDisks === undefined ? [] : [`disk faults, which require ${forDisks}`]),
  ];
  for (const text of skipped) note(`Skipped: ${text}.`);
  return {
    abilities: { cuts: forCuts === undefined, diskFaults: forDisks === undefined },
    skipped,
  };
}

export const settingsFor = (sqlOnly: boolean): Readonly<Record<string, string>> => ({
  HOLDFAST_DATABASE_ONLY: String(sqlOnly),
  HOLDFAST_GATEWAY_REPLICAS: String(GATEWAYS.length),
  HOLDFAST_GATEWAY_STALE_READ_SECONDS: String(STALE_READ_MS / 1000),
});

/** Starts a temporary stack, and runs chaos on it with SQL clients and generated faults. */
export async function runLocalChaos(
  plan: Omit<ChaosPlan<Stage>, 'kinds'>,
  options: ChaosOptions,
  common: SharedContext,
): Promise<ChaosResult> {
  const { sqlOnly = false, production = false } = options;
  const { abilities, skipped } = findAbilities(common);
  const stages = new OwnStages(common, {
    production,
    hasDiskFaults: abilities.diskFaults,
    settings: settingsFor(sqlOnly),
  });
  try {
    const stage = await stages.stageFor({
      name: 'chaos',
      needs: sqlOnly ? 'its own stack' : 'links',
    });
    const diskFaults = stage.own?.diskFaults ?? null;
    diskFaults?.checkLoadedBy(hostsOf(stage).running());
    using network = abilities.cuts ? new Network(hostsOf(stage)) : null;
    await using pool = production ? await IdleConnections.open(stage) : null;
    const servers = await oneStack(stage);
    await using sql = await SqlChecks.start(servers, { ...options, healMs: plan.healMs });
    let unused = 0;
    const injectors = {
      onUnusedRule: () => void (unused += 1),
      network,
      diskFaults,
      untilWriting: sql.untilWriting,
    };
    const kinds = kindsFor(sqlOnly, abilities, (fault) => inject(fault, injectors));
    const comparison = new Comparison(stage.stack.dataDir);
    const play = (round: Round<Stage>): Promise<RoundResult> =>
      playRound(round, { servers, sql, comparison, pool, options, healMs: plan.healMs });
    const chaos = await runChaos({ ...plan, kinds, play }, stage);
    if (unused > 0) chaos.totals.faults['unused disk fault'] = unused;
    const complaints = [
      ...chaos.complaints,
      ...(stage.signal.aborted ? [] : await comparison.verify(stage)),
    ];
    const { rounds, passedRounds } = chaos.totals;
    // An interruption alone is no reason to keep the stack's data.
    const isClean = stage.signal.aborted ? passedRounds === rounds : complaints.length === 0;
    stages.record(isClean);
    return { ...chaos, complaints, skipped };
  } finally {
    await stages.end();
  }
}
