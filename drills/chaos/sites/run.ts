import type { ChaosOptions } from '../../options.ts';
import type { Stage } from '../../scenario.ts';
import { differences } from '../../stack/members.ts';
import type { SharedContext } from '../../stages.ts';
import {
  runChaos,
  type ChaosPlan,
  type ChaosResult,
  type Round,
  type RoundResult,
} from '../chaos.ts';
import { Comparison } from '../comparison.ts';
import { findAbilities, settingsFor } from '../local.ts';
import { playRound } from '../round.ts';
import { untilHealed } from '../servers.ts';
import { SqlChecks } from '../sql-checks.ts';
import { siteFaults } from './kinds.ts';
import type { Sites } from './sites.ts';
import { startSites } from './start.ts';

/** Starts two temporary sites and a reader, and runs chaos on them with SQL clients. */
export async function runSiteChaos(
  plan: Omit<ChaosPlan<Stage>, 'kinds'>,
  chaosOptions: ChaosOptions,
  common: SharedContext,
): Promise<ChaosResult> {
  const { healMs } = plan;
  const options = { ...chaosOptions, sqlOnly: true };
  const { abilities, skipped } = findAbilities(common);
  let isClean = false;
  await using resources = new AsyncDisposableStack();
  const settings = settingsFor(true);
  const sites = await startSites(common, {
    settings,
    abilities,
    resources,
    isClean: () => isClean,
  });
  await untilHealed(sites, healMs);
  await using sql = await SqlChecks.start(sites, { ...options, healMs });
  let unused = 0;
  const onUnusedRule = (): void => void (unused += 1);
  const kinds = [
    siteFaults(sites, { abilities, healMs, onUnusedRule, untilWriting: sql.untilWriting }),
  ];
  const comparison = new Comparison(...Object.values(sites.dataDirs));
  const play = (round: Round<Stage>): Promise<RoundResult> =>
    playRound(round, { servers: sites, sql, comparison, pool: null, options, healMs });
  const chaos = await runChaos<Stage>({ ...plan, kinds, play }, sites.writable);
  if (unused > 0) chaos.totals.faults['unused disk fault'] = unused;
  const { aborted } = common.signal;
  const atEnd = aborted
    ? []
    : await compareAtEnd(sites, comparison, healMs).catch(({ message }: Error) => [message]);
  const complaints = [...chaos.complaints, ...atEnd];
  isClean = aborted ? chaos.totals.passedRounds === chaos.totals.rounds : complaints.length === 0;
  return { ...chaos, complaints, skipped };
}

/** Makes the reader's site writable, so that the reader takes part. @returns the violations */
async function compareAtEnd(
  sites: Sites,
  comparison: Comparison,
  healMs: number,
): Promise<readonly string[]> {
  const [{ note, signal }] = sites.all;
  if (sites.writable !== sites.all[0]) await sites.finishSwitch(healMs);
  await untilHealed(sites, healMs);
  const copies = await sites.copies();
  const found = await differences(copies, healMs, signal);
  if (found.length === 0) note(`The tables are identical on ${copies.memberNames.join(', ')}.`);
  return [...found, ...(await comparison.verify(sites.writable))];
}
