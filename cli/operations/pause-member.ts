import { setTimeout as sleep } from 'node:timers/promises';
import { withTarget } from '../../common/errors/hints.ts';
import { Problem } from '../../common/errors/problem.ts';
import { EXIT, print, type Where } from '../../common/terminal/command.ts';
import { plainProgress } from '../../common/terminal/progress.ts';
import { whyNotReady } from '../../platform/maintenance/health.ts';
import { ROLLOUT_RELEASE, type PauseRequest } from '../../platform/maintenance/pause/next.ts';
import { watchProgress } from '../../platform/maintenance/progress.ts';
import { requestOperation } from '../../platform/maintenance/request.ts';
import { processProblem } from '../../platform/status/health.ts';
import type { StatusView } from '../../platform/status/view.ts';
import { platformAt, stackAt } from './running-stack.ts';

const POLL_MS = 500;
/** How long a returning member may make no progress. */
const STALLED_MS = 300_000;

/** `holdfast pause MEMBER`: drains a member, and keeps its mysqld stopped. */
export async function pauseMember(where: Where, member: string): Promise<number> {
  const { root, shard } = await platformAt(where).locate();
  const request: PauseRequest = { kind: 'pause', shard, member };
  const summary = await requestOperation(await platformAt(root).record(), request, {
    report: print,
    // The reconciler requests that again by itself.
    replaces: (running) => running.request.kind === ROLLOUT_RELEASE,
  });
  print(withTarget(summary, where));
  return EXIT.ok;
}

function whyNotBack({ operator, processes }: StatusView, member: string): string | undefined {
  const view = operator?.members.find(({ name }) => name === member);
  if (view === undefined) return 'the operator is not responding';
  const row = processes.find(({ name }) => name === member);
  const problem =
    row === undefined || row.isPaused || row.state === 'stopped'
      ? `${member} is starting`
      : processProblem(row);
  return view.role === 'unreachable'
    ? (problem ?? whyNotReady(view))
    : (whyNotReady(view) ?? problem);
}

/** `holdfast resume MEMBER`: starts a paused member, and waits until it has caught up. */
export async function resumeMember(where: Where, member: string): Promise<number> {
  const stack = await stackAt(where);
  // Fails before anything is changed if there is no running stack.
  await stack.status();
  await stack.resumeMember(member);
  const progress = plainProgress(print);
  const hasAdvanced = watchProgress();
  for (let advancedAt = performance.now(); ; await sleep(POLL_MS)) {
    const status = await stack.status();
    const reason = whyNotBack(status, member);
    if (reason === undefined) break;
    if (status.operator?.paused === true)
      throw new Problem(
        `${member} is starting, but cannot rejoin while the operator is paused. Run npx holdfast resume.`,
        { code: 'OPERATION_REFUSED' },
      );
    if (hasAdvanced(status)) advancedAt = performance.now();
    if (performance.now() - advancedAt > STALLED_MS)
      throw new Problem(
        `${member} is no longer paused, but has not rejoined: ${reason}. Check npx holdfast status.`,
        { code: 'TIMEOUT' },
      );
    progress.busy('waiting', reason);
  }
  print(`${member} is back in service.`);
  return EXIT.ok;
}
