import { endAccess } from '../../../data/migrate/access/access.ts';
import { handoverPlan } from '../../../data/migrate/access/handover-plan.ts';
import { reopenUndecided } from '../../../data/migrate/cutover/attempt.ts';
import { audit } from '../../../data/migrate/cutover/audit.ts';
import { untilCaughtUp } from '../../../data/migrate/cutover/catch-up.ts';
import {
  controlIfReachable,
  record,
  takeControl,
  type Control,
  type Sides,
} from '../../../data/migrate/cutover/control-lock.ts';
import { cutOver } from '../../../data/migrate/cutover/cutover.ts';
import { endMigration } from '../../../data/migrate/cutover/end.ts';
import { DEFAULT_MAX_PAUSE_MS } from '../../../data/migrate/cutover/pause.ts';
import { Replicas, type ReplicaChoice } from '../../../data/migrate/cutover/replicas.ts';
import { settle } from '../../../data/migrate/cutover/settle.ts';
import { briefly, Superseded, watched } from '../../../data/migrate/cutover/watch.ts';
import { Refused, Unavailable } from '../../../data/migrate/errors.ts';
import { requestRecopy } from '../../../data/migrate/recopy/job.ts';
import { sourceServer, type Direction, type Server } from '../../../data/migrate/server.ts';
import { MigrationSession } from '../../../data/migrate/session.ts';
import { MIGRATION, rolesIn, type Migration } from '../../../data/migrate/state.ts';
import { refuseRecopy } from '../../../data/migrate/verify/recheck.ts';
import { remediesFor } from '../../../data/migrate/verify/remedies.ts';
import { verify } from '../../../data/migrate/verify/verify.ts';
import { sourceName, updateLogins } from './logins.ts';
import type { MigrateAction } from './next.ts';
import { clusterOf, shardsBesides, type Found } from './observe.ts';
import { RECOPY_ACCEPTED, type RecopyRequest, type StepRequest } from './request.ts';
import { attach, checkAndStart, type MigrateContext } from './start.ts';

/**
 * Timeout for steps that may run during a cutover, while neither the source nor the cluster accepts
 * writes.
 */
const SHORT_MS = 20_000;
/** Timeout for steps whose duration grows with the number of tables. */
const LONG_MS = 600_000;

/**
 * The maximum replication lag for a cutover, which pauses writes for at least as long as the lag.
 */
const MAX_LAG_MS = 500;

const within = (timeoutMs: number, context: MigrateContext): MigrateContext => ({
  ...context,
  signal: AbortSignal.any([context.signal, AbortSignal.timeout(timeoutMs)]),
});

/** The timeout of a step that sets or lifts the fence, which takes longer with many tables. */
const fencingTimeoutMs = ({ desired }: MigrateContext): number =>
  SHORT_MS + 2 * ((desired as StepRequest).maxPauseMs ?? 0);

export async function act(action: MigrateAction, context: MigrateContext): Promise<void> {
  const { desired, checkpoint, save, signal } = context;
  const isRepair = desired.step === 'recover' || ['reopen', 'settle'].includes(action.kind);
  try {
    await perform(action, context);
  } catch (error) {
    if (!isRepair || signal.aborted || error instanceof Superseded) throw error;
    // Make every error retryable, because a cutover must never be left incomplete.
    const { message } = error as Error;
    await save({ repairError: message });
    throw new Unavailable(message);
  }
  if (isRepair && checkpoint.repairError !== undefined) await save({ repairError: undefined });
}

function perform(action: MigrateAction, context: MigrateContext): Promise<void> {
  switch (action.kind) {
    case 'check':
      return checkAndStart(action.request, within(LONG_MS, context), action.isStarted);
    case 'preview':
      return planOf(action.found, context).then((lines) =>
        context.save({ summary: lines.join('\n') }),
      );
    case 'recopy':
      return recopy(action.found, action.request, within(SHORT_MS, context));
    case 'attach':
      return attach(action.found, context);
    case 'verify':
      return compare(action.found, context).then(({ summary }) => context.save({ summary }));
    case 'cutover':
      return verifyAndCutOver(action.found, context);
    case 'reopen':
      return reopen(within(fencingTimeoutMs(context), context));
    case 'settle':
      return withControl(action.found, within(fencingTimeoutMs(context), context), (control) =>
        settle(control, action.found.row),
      );
    case 'end':
      return withControl(action.found, within(LONG_MS, context), (control) =>
        endMigration(control, action.found.row, (summary) => context.save({ summary })),
      );
    case 'forget':
      return forget(within(SHORT_MS, context));
    default:
      return action satisfies never;
  }
}

async function serversOf({ installation }: MigrateContext): Promise<Sides<Server>> {
  const { assignment } = (await installation.migration.read()).value;
  if (assignment === undefined) throw new Superseded();
  return {
    source: sourceServer(assignment.login),
    cluster: clusterOf(installation, assignment.shard),
  };
}

function directionOf(servers: Sides<Server>, { phase, databases }: Migration): Direction {
  const { origin, destination } = rolesIn(phase);
  return { origin: servers[origin], destination: servers[destination], databases };
}

/**
 * Verifies that the source and the cluster have the same data.
 * @throws Refused if they differ, or if replication lag is too high
 */
async function compare(
  { row }: Found,
  context: MigrateContext,
): Promise<{ readonly summary: string; readonly lastDdl: string }> {
  const { report, desired } = context;
  const servers = await serversOf(context);
  const direction = directionOf(servers, row.value);
  const isCurrent = async (cluster: MigrationSession): Promise<boolean> =>
    (await MIGRATION.read(cluster))?.sequence === row.sequence;
  return await watched(
    { servers: Object.values(servers), isCurrent, signal: context.signal },
    async (signal) => {
      await briefly(direction.destination, signal, refuseRecopy);
      await untilCaughtUp(direction, Infinity, signal);
      const { tables, differences, lastDdl } = await verify(direction, { signal, report });
      using source = await MigrationSession.open(servers.source, signal);
      using cluster = await MigrationSession.open(servers.cluster, signal);
      const warnings = await audit({ source, cluster, signal }, direction.databases);
      if (differences.length > 0)
        throw new Refused(
          [
            'The source and the cluster differ, so there can be no cutover:',
            ...differences.map((line) => `  ${line}`),
            ...(await remediesFor([source, cluster], direction, differences)),
            ...warnings,
          ].join('\n'),
        );
      if (desired.step !== 'verify') await untilCaughtUp(direction, MAX_LAG_MS, signal);
      const summary = [`All tables are equal (${tables} compared).`, ...warnings].join('\n');
      return { summary, lastDdl };
    },
  );
}

/**
 * Checks the source server's replicas that `--replicas` names. Runs before the table comparison,
 * which can take hours, so that a wrong replica list is reported early. The cutover checks the
 * replicas again.
 */
async function chosenReplicas(
  servers: Sides<Server>,
  context: MigrateContext,
): Promise<ReplicaChoice> {
  const { installation, desired, report, signal } = context;
  const { step, replicas = [], ignoreOtherReplicas = false } = desired as StepRequest;
  const { assignment } = (await installation.migration.read()).value;
  if (assignment === undefined) throw new Superseded();
  const logins = replicas.map(({ host, port }) => ({ ...assignment.login, host, port }));
  const named = new Map(logins.map((login) => [sourceName(login), sourceServer(login)]));
  const choice = { named, ignoresOthers: ignoreOtherReplicas };
  if (step !== 'cutover') return choice;
  using source = await MigrationSession.open(servers.source, signal);
  using cluster = await MigrationSession.open(servers.cluster, signal);
  using sessions = new Replicas(source, choice);
  await sessions.connect(cluster, signal);
  report(
    `replicas of the source that must apply the fence: ${[...named.keys()].join(', ') || 'none'}`,
  );
  if (ignoreOtherReplicas) report('other replicas are not checked: do not promote them');
  return choice;
}

/**
 * Verifies that both servers have the same data, and then performs the cutover. The two steps form
 * one action, so that after an interruption the data is verified again before the cutover.
 */
async function verifyAndCutOver(found: Found, context: MigrateContext): Promise<void> {
  const { installation, report, save } = context;
  const servers = await serversOf(context);
  const replicas = await chosenReplicas(servers, within(SHORT_MS, context));
  const { summary, lastDdl } = await compare(found, context);
  for (const line of summary.split('\n')) report(line);
  for (const line of await planOf(found, context)) report(line);
  report(`fencing the ${rolesIn(found.row.value.phase).origin}`);
  await save({ hasAttempted: true });
  const options = {
    logins: installation.migration,
    replicas,
    otherShards: await shardsBesides(installation, found.shard),
    lastDdl,
    maxPauseMs: (context.desired as StepRequest).maxPauseMs ?? DEFAULT_MAX_PAUSE_MS,
    signal: within(fencingTimeoutMs(context), context).signal,
  };
  await cutOver(servers, found.row, options).then(
    (pausedMs) => save({ pausedMs }),
    (error: Error) => save({ cutoverError: error.message }),
  );
}

async function planOf({ row }: Found, context: MigrateContext): Promise<readonly string[]> {
  const { origin } = directionOf(await serversOf(context), row.value);
  using session = await MigrationSession.open(origin, within(SHORT_MS, context).signal);
  return await handoverPlan(session, row.value);
}

async function recopy(
  { row }: Found,
  { id, tables }: RecopyRequest,
  context: MigrateContext,
): Promise<void> {
  const { save, signal } = context;
  const servers = await serversOf(context);
  await requestRecopy(directionOf(servers, row.value), id, tables, signal);
  await briefly(servers.cluster, signal, (cluster) => record(cluster, row, { broken: undefined }));
  await save({ summary: RECOPY_ACCEPTED });
}

async function reopen(context: MigrateContext): Promise<void> {
  const { source } = await serversOf(context);
  await reopenUndecided(context.installation.migration, source, context.signal);
}

async function withControl(
  { shard, row }: Found,
  { installation, signal: stop }: MigrateContext,
  work: (control: Control) => Promise<unknown>,
): Promise<void> {
  const { assignment } = (await installation.migration.read()).value;
  const ownsSource = assignment?.id === row.value.id && row.value.isRestored !== true;
  const server = clusterOf(installation, shard);
  await watched({ servers: [server], signal: stop }, async (signal) => {
    using cluster = await takeControl(server, signal);
    if ((await MIGRATION.read(cluster))?.sequence !== row.sequence) throw new Superseded();
    using source = ownsSource
      ? await controlIfReachable(sourceServer(assignment.login), signal, cluster)
      : undefined;
    await work({ cluster, source, signal });
  });
}

/**
 * Deletes the stored credentials of the source server, and drops any accounts that the migration
 * left behind. Runs after a migration has ended, or after `migrate start` failed before recording
 * the migration's state.
 */
async function forget({ installation, signal }: MigrateContext): Promise<void> {
  const { assignment } = (await installation.migration.read()).value;
  if (assignment === undefined) return;
  using cluster = await takeControl(clusterOf(installation, assignment.shard), signal);
  if ((await MIGRATION.read(cluster)) !== undefined) return;
  await endAccess(cluster.server, { dropAccounts: true, held: { cluster } }, signal);
  await cluster.confirm();
  await updateLogins(installation.migration, (stored) => {
    const { assignment: current, offer } = stored;
    return current?.id === assignment.id ? { ...(offer && { offer }) } : stored;
  });
}
