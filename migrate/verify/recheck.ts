import { refuse } from '../check/finding.ts';
import { generatedValues } from '../check/generated.ts';
import { lossyDefaults, lossyLabels } from '../check/lossy.ts';
import { references } from '../check/objects.ts';
import { preparedTransactions } from '../check/settings.ts';
import type { Direction } from '../server.ts';
import { Session } from '../session.ts';

/**
 * Repeats the checks for what DDL can have added since the start, and no comparison would show.
 * @throws Refused
 */
export async function recheck(
  { origin, databases }: Direction,
  signal: AbortSignal,
): Promise<void> {
  using source = await Session.open(origin, signal);
  // The way back makes no copy, and the source still has its other databases.
  const forward = origin.kind === 'source' ? [lossyDefaults, lossyLabels, references] : [];
  for (const inspect of [generatedValues, ...forward]) refuse(await inspect({ source, databases }));
}

/**
 * A transaction that was prepared before the copy's snapshot has its rows neither in the copy nor in
 * the stream. Only a comparison that begins after its commit finds them missing.
 * @throws Refused
 */
export async function refusePrepared({ origin }: Direction, signal: AbortSignal): Promise<void> {
  if (origin.kind !== 'source') return;
  using source = await Session.open(origin, signal);
  refuse(await preparedTransactions({ source }));
}
