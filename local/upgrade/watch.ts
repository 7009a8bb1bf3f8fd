import { setTimeout as sleep } from 'node:timers/promises';
import { NotRunningError, Problem } from '../../common/problem.ts';
import type { Progress } from '../../common/terminal/progress.ts';
import type { RunningStack } from '../running-stack.ts';
import type { StatusView } from '../view/status-lines.ts';
import type { UpgradePlatform } from './platform.ts';

/** What the steps of an upgrade work with. */
export interface Upgrading {
  readonly stack: RunningStack;
  readonly platform: UpgradePlatform;
  readonly progress: Progress;
  /** Takes a full backup and verifies it. */
  readonly backUp: () => Promise<void>;
}

const LOOK_MS = 500;
/** A wait ends when its reason has not changed for so long. Large schemas upgrade slowly. */
const NO_PROGRESS_MS = 1_800_000;

export const RESUME = 'Run npx holdfast upgrade-mysql again to continue';

/**
 * Looks at the status until there is nothing more to wait for. A look that fails is repeated.
 * @param whyWait returns undefined to end the wait
 * @returns the status that ended it
 * @throws Problem when nothing changes for a long time; NotRunningError; what `whyWait` throws
 */
export async function waitUntil(
  { stack, progress }: Upgrading,
  whyWait: (status: StatusView) => string | undefined | Promise<string | undefined>,
): Promise<StatusView> {
  let last = { reason: '', at: 0 };
  for (;;) {
    const began = performance.now();
    const status = await stack.status().catch((error: unknown) => {
      if (error instanceof Problem && !(error instanceof NotRunningError)) return error;
      throw error;
    });
    const reason = status instanceof Problem ? status.message : await whyWait(status);
    if (reason === undefined) return status as StatusView;
    if (reason !== last.reason) last = { reason, at: performance.now() };
    if (performance.now() - last.at > NO_PROGRESS_MS) {
      throw new Problem(
        `Nothing has changed for ${NO_PROGRESS_MS / 60_000} minutes: ${reason}. Check npx ` +
          `holdfast status. ${RESUME}.`,
      );
    }
    progress.busy('waiting', reason);
    // On Kubernetes a look starts several processes, which must not compete with the upgrade.
    await sleep(Math.max(LOOK_MS, performance.now() - began));
  }
}

/** Why a member's mysqld keeps failing, to follow its name. */
export const problemOf = ({ processes }: StatusView, member: string): string | undefined =>
  processes.find(({ name }) => name === member)?.problem;
