import { setTimeout as sleep } from 'node:timers/promises';
import { Problem } from '../../../common/errors/problem.ts';
import { whyNotHealthy, whyNotRunning, whyNotWarm } from '../../maintenance/health.ts';
import { watchProgress } from '../../maintenance/progress.ts';
import { nextRestart } from '../../maintenance/rolling-restart.ts';
import type { ProcessKind } from '../../status/process.ts';
import type { StackStatus } from '../../status/view.ts';
import type { ProcessSpec } from '../supervisor/spec.ts';
import type { Supervisor } from '../supervisor/supervisor.ts';

/** The dependencies of a rollout. */
export interface Rollout {
  readonly supervisor: Supervisor;
  readonly status: () => Promise<StackStatus>;
  /** Makes another member the primary. */
  readonly switchover: () => Promise<unknown>;
  readonly report: (text: string) => void;
  /** Called with the name of each process before it is stopped, started or switched over. */
  readonly onUpdate?: (name: string) => void;
  readonly signal: AbortSignal;
}

/**
 * The order in which processes are updated. MySQL is first, because it is the most likely to reject
 * a setting.
 */
const ORDER: readonly ProcessKind[] = [
  'mysql',
  'sync',
  'operator',
  'backup',
  'gateway',
  'redis',
  'sentinel',
  'web',
  'nginx',
  'keepalived',
  'relay',
  'reader',
  'exporter',
];

/** How long the stack may be unhealthy after an update while no member makes progress. */
const HEALTHY_MS = 300_000;
const POLL_MS = 200;
/**
 * How many times a switchover is attempted. The operator refuses a switchover while a busy primary
 * is slow to respond.
 */
const SWITCHOVER_ATTEMPTS = 3;
/** The time that nginx and the MySQL clients need to notice that a process is back. */
const SETTLE_MS = 1000;

/**
 * Whether updating this kind of process must wait for a healthy MySQL cluster. Gateways need not
 * wait, because they apply settings without a restart. Also, a lagging cluster may need the
 * gateways' new flow control setting to become healthy.
 */
const needsHealthyMysql = (kind: ProcessKind): boolean => kind !== 'gateway';

const isHealthy = ({ operator, processes }: StackStatus, kind: ProcessKind): boolean =>
  (!needsHealthyMysql(kind) || whyNotHealthy(operator) === undefined) &&
  whyNotRunning(processes.filter((one) => one.kind === kind)) === undefined;

/**
 * Applies new process definitions to a running stack, one process at a time. The primary is
 * restarted after the replicas, and only after a switchover. Processes that are up to date are left
 * alone.
 * @returns the number of processes that changed
 * @throws Problem if the stack is not healthy, or if an updated process fails. That process is
 * rolled back
 */
export async function rollOut(specs: readonly ProcessSpec[], rollout: Rollout): Promise<number> {
  const { supervisor, report } = rollout;
  // Stops processes that the new settings no longer define. The migration's `follower` process is
  // exempt, because it is not started from the settings.
  const removed = supervisor.specs.filter(
    ({ name, kind }) => kind !== 'follower' && !specs.some((spec) => spec.name === name),
  );
  for (const { name } of removed) {
    report(`stopping ${name}`);
    rollout.onUpdate?.(name);
    await supervisor.remove(name);
  }
  const pending = new Set(
    ORDER.flatMap((kind) => specs.filter((spec) => spec.kind === kind)).filter(
      ({ name, revision }) =>
        !supervisor.specs.some((old) => old.name === name && old.revision === revision),
    ),
  );
  const count = removed.length + pending.size;
  while (pending.size > 0) {
    const spec = await nextOf([...pending], rollout);
    await update(spec, rollout);
    pending.delete(spec);
  }
  return count;
}

async function nextOf(
  pending: readonly ProcessSpec[],
  rollout: Rollout,
  attempt = 1,
): Promise<ProcessSpec> {
  const [first] = pending;
  if (first === undefined) throw new RangeError('No process is pending.');
  const status = await (first.kind === 'mysql' ? onceWarm(rollout) : rollout.status());
  if (!needsHealthyMysql(first.kind) && isHealthy(status, first.kind)) return first;
  const step = nextRestart(pending, status);
  if (step?.kind === 'restart') return step.unit;
  if (step?.kind === 'failed') throw new Problem(step.reason, { code: step.code });
  if (step?.kind !== 'switch over') {
    throw new Problem(
      `${first.name} cannot be restarted safely: ${step?.reason}. ` +
        'Check npx holdfast status, then run npx holdfast reload again.',
      { code: 'OPERATION_REFUSED' },
    );
  }
  if (attempt === 1) rollout.report(step.reason);
  rollout.onUpdate?.(first.name);
  await rollout.switchover().catch((error: unknown) => {
    if (attempt >= SWITCHOVER_ATTEMPTS) throw error;
  });
  await untilHealthy(first, rollout);
  return nextOf(pending, rollout, attempt + 1);
}

/** Waits for the replicas to reload their buffer pools. The operator limits how long they report that. */
async function onceWarm({ status, report, signal }: Rollout): Promise<StackStatus> {
  for (let reported; ; await sleep(POLL_MS, undefined, { signal })) {
    const now = await status();
    const reason = whyNotWarm(now.operator);
    if (reason === undefined) return now;
    if (reason !== reported) report(reason);
    reported = reason;
  }
}

async function update(spec: ProcessSpec, rollout: Rollout): Promise<void> {
  const { supervisor, report, signal } = rollout;
  const { name } = spec;
  const old = supervisor.specs.find((one) => one.name === name);
  report(`${old === undefined ? 'starting' : 'updating'} ${name}`);
  rollout.onUpdate?.(name);
  if (old === undefined) supervisor.start(spec);
  else await supervisor.replace(spec);
  try {
    await untilHealthy(spec, rollout);
  } catch (cause) {
    signal.throwIfAborted();
    await (old === undefined ? supervisor.remove(name) : supervisor.replace(old));
    throw new Problem(
      `${(cause as Error).message} It was rolled back, and no further process was changed. ` +
        `See npx holdfast logs ${name}, correct the configuration, and run npx holdfast reload again.`,
      { cause, code: 'START_FAILED' },
    );
  }
}

async function untilHealthy(
  { name, kind }: ProcessSpec,
  { supervisor, status, signal }: Rollout,
): Promise<void> {
  const own = (): { readonly state: string; readonly restarts: number } | undefined =>
    supervisor.processes.find((one) => one.name === name);
  const restarts = own()?.restarts;
  const hasAdvanced = watchProgress();
  let endsAt = performance.now() + HEALTHY_MS;
  let healthySince = Infinity;
  while (performance.now() - healthySince < SETTLE_MS) {
    await sleep(POLL_MS, undefined, { signal });
    if (own()?.restarts !== restarts) throw new Problem(`${name} exited with the new settings.`);
    if (performance.now() > endsAt)
      throw new Problem(
        `The stack was not healthy after ${name} was updated, and made no progress for ${HEALTHY_MS / 1000} s.`,
      );
    const now = kind === 'backup' ? undefined : await status();
    if (now !== undefined && hasAdvanced(now)) endsAt = performance.now() + HEALTHY_MS;
    const isBack = now === undefined ? own()?.state === 'running' : isHealthy(now, kind);
    healthySince = isBack ? Math.min(healthySince, performance.now()) : Infinity;
  }
}
