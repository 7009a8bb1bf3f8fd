import { setTimeout as sleep } from 'node:timers/promises';
import { Problem } from '../../../common/errors/problem.ts';
import { compareSeries, seriesOf } from '../../../common/mysql/series.ts';
import type { Progress } from '../../../common/terminal/progress.ts';
import { primaryIn, whyNotHealthy, whyNotWithOtherSite } from '../health.ts';
import type { Observation, Release } from '../installation.ts';
import { requireAllMembers } from '../pause/refusal.ts';
import { runs } from './next.ts';

/** The supported upgrade paths, from one MySQL release series to the next. */
const UPGRADES: Readonly<Record<string, string>> = { '8.4': '9.7' };
export const QUERIES_MS = 600_000;
const POLL_MS = 500;
const SETTLE_MS = 30_000;

export interface Candidate extends Release {
  /** Reasons why the members cannot run this release, one sentence each. */
  readonly problems: readonly string[];
}

/**
 * Dependencies of the upgrade checks, which run in the CLI with the administrator's PATH and
 * permissions.
 */
export interface Checking {
  readonly observe: () => Promise<Observation>;
  /** Finds the release that `--to` names, and runs its mysqld without data. */
  readonly inspect: () => Promise<Candidate>;
  /** Lists the reasons why the existing databases are incompatible with the new MySQL release. */
  readonly incompatible: () => Promise<readonly string[]>;
  readonly progress: Progress;
}

/** An upgrade that has passed all checks. */
export interface Checked {
  /** The version that the members currently run. */
  readonly from: string;
  readonly to: Release;
  readonly hasBackups: boolean;
}

/**
 * Refuses the upgrade if there are any problems.
 * @throws Problem that lists all of `problems`
 */
export function refuse(problems: readonly string[]): void {
  if (problems.length === 0) return;
  const list = problems.map((text) => `  ${text}`);
  throw new Problem(['MySQL cannot be upgraded yet:', ...list].join('\n'), {
    code: 'UPGRADE_BLOCKED',
  });
}

/** Explains why the upgrade path is unsupported; undefined if it is supported. */
export function whyUnsupported(from: string, to: string): string | undefined {
  const older = seriesOf(from);
  const newer = seriesOf(to);
  if (UPGRADES[older] === newer) return undefined;
  if (compareSeries(to, from) < 0) {
    return (
      `MySQL cannot be downgraded from ${older} to ${newer}. Restore a backup from before the ` +
      'upgrade, or import a dump into a new installation.'
    );
  }
  const paths = Object.entries(UPGRADES).map((path) => path.join(' to '));
  return `An upgrade from MySQL ${older} to ${newer} is not supported, only from ${paths.join(', ')}.`;
}

/**
 * Polls until the cluster is healthy or the timeout expires, and returns the last status. Checking
 * only once could refuse an upgrade merely because a member responded slowly at that moment.
 */
async function settledStatus({ observe, progress }: Checking): Promise<Observation> {
  for (const deadline = performance.now() + SETTLE_MS; ; await sleep(POLL_MS)) {
    const status = await observe();
    requireAllMembers('upgrade MySQL', status.processes);
    const reason = whyNotHealthy(status.operator);
    if (reason === undefined || status.operator?.paused === true || performance.now() > deadline)
      return status;
    progress.busy('waiting', reason);
  }
}

/**
 * Runs the read-only checks before an upgrade.
 * @returns undefined when the members already run the requested MySQL release series
 * @throws Problem that lists everything that blocks the upgrade
 */
export async function check(checking: Checking): Promise<Checked | undefined> {
  const { inspect, incompatible, progress } = checking;
  const { operator, backup } = await settledStatus(checking);
  const refused = whyNotWithOtherSite(operator);
  if (refused !== undefined) refuse([refused]);
  const unhealthy = whyNotHealthy(operator);
  if (unhealthy !== undefined)
    refuse([`The cluster is not healthy: ${unhealthy}. Check npx holdfast status.`]);
  const from = primaryIn(operator)?.version ?? '';
  const other = operator?.members.find((member) => !runs(member, from));
  if (other !== undefined) {
    refuse([
      `${other.name} runs MySQL ${other.version}, and the primary ${from}. Give all members ` +
        "the primary's series first.",
    ]);
  }
  progress.busy('check', 'looking for the new MySQL');
  const { problems, ...to } = await inspect();
  if (compareSeries(from, to.version) === 0) return undefined;
  const unsupported = whyUnsupported(from, to.version);
  if (unsupported !== undefined) throw new Problem(unsupported, { code: 'UNSUPPORTED_VERSION' });
  refuse([...problems, ...(await incompatible())]);
  progress.done('check', `MySQL ${from} can be upgraded to ${to.version} (${to.name})`);
  return { from, to, hasBackups: backup !== undefined };
}
