import { printable } from '../../../common/terminal/printable.ts';
import { beginAccess } from '../../../data/migrate/access/access.ts';
import { check } from '../../../data/migrate/check/check.ts';
import { verdictOf } from '../../../data/migrate/check/verdict.ts';
import { AUDIT } from '../../../data/migrate/cutover/audit.ts';
import { accessOf, record, takeControl } from '../../../data/migrate/cutover/control-lock.ts';
import { rememberTopology, TOPOLOGY } from '../../../data/migrate/cutover/replicas.ts';
import { briefly, uuidOf } from '../../../data/migrate/cutover/watch.ts';
import { Refused, Unavailable } from '../../../data/migrate/errors.ts';
import { sourceServer, type SourceLogin } from '../../../data/migrate/server.ts';
import { MigrationSession } from '../../../data/migrate/session.ts';
import { MIGRATION } from '../../../data/migrate/state.ts';
import type { Context } from '../operation.ts';
import { sourceName, updateLogins, withdraw } from './logins.ts';
import type { Checkpoint } from './next.ts';
import { clusterOf, shardsBesides, shardsOf, type Found } from './observe.ts';
import type { MigrateRequest, StartRequest } from './request.ts';

export type MigrateContext = Context<MigrateRequest, Checkpoint>;

/**
 * Runs `work` with the source server's credentials, which the CLI has stored temporarily as
 * `offer`. Deletes `offer` if `work` succeeds or throws Refused. After any other error, keeps
 * `offer` for the retry.
 * @param work returns the summary for the user
 */
async function withOffer(
  { installation, save }: MigrateContext,
  source: string,
  work: (login: SourceLogin) => Promise<string>,
): Promise<void> {
  const { offer } = (await installation.migration.read()).value;
  if (offer === undefined || sourceName(offer.login) !== source)
    throw new Refused(`The login for ${source} is no longer stored. Run the command again.`);
  try {
    await save({ summary: await work(offer.login) });
  } catch (error) {
    if (error instanceof Refused) await withdraw(installation.migration, offer.id);
    throw error;
  }
  await withdraw(installation.migration, offer.id);
}

export const checkAndStart = (
  request: StartRequest,
  context: MigrateContext,
  isStarted = false,
): Promise<void> =>
  withOffer(context, request.source, async (login) => {
    const { installation, signal } = context;
    const shards = await shardsOf(installation);
    if (!shards.includes(request.shard))
      throw new Refused(`There is no shard ${request.shard}. Choose one of ${shards.join(', ')}.`);
    const servers = {
      source: sourceServer(login),
      cluster: clusterOf(installation, request.shard),
      otherShards: await shardsBesides(installation, request.shard),
    };
    // Only a local stack reaches its members through Unix sockets.
    const access = await servers.cluster.access();
    if (access === undefined) throw new Unavailable('The cluster has no primary');
    const platform = access.login.socketPath === undefined ? 'kubernetes' : 'local';
    const report = await check(
      { ...servers, platform, isStarted },
      request,
      signal,
      context.report,
    );
    const subject = `${request.databases.join(', ')} from ${request.source}`;
    const { isRefused, lines } = verdictOf(report, request.step, subject, isStarted);
    if (isRefused) throw new Refused(textOf(lines));
    if (request.step === 'start') await start(request, login, context);
    return textOf(lines);
  });

const textOf = (lines: readonly string[]): string => lines.map(printable).join('\n');

/**
 * Starts an online migration. Stores the source server's credentials first, and writes the
 * migration's state row last. Credentials without a state row therefore indicate an interrupted
 * start, which the maintenance reconciler then undoes.
 */
async function start(
  request: StartRequest,
  login: SourceLogin,
  { installation, id, signal }: MigrateContext,
): Promise<void> {
  const { shard, databases, wayBack } = request;
  using cluster = await takeControl(clusterOf(installation, shard), signal);
  using source = await MigrationSession.open(sourceServer(login), signal);
  if ((await MIGRATION.read(cluster)) !== undefined)
    throw new Unavailable('A migration has just started');
  await updateLogins(installation.migration, (stored) => ({
    assignment: { id, shard, login },
    ...stored,
  }));
  await beginAccess(accessOf({ source, cluster, signal }, request), signal);
  await AUDIT.reset(cluster, { periods: [], warnings: {} });
  await TOPOLOGY.reset(cluster, {});
  await rememberTopology(source, cluster);
  await MIGRATION.reset(cluster, {
    id,
    source: request.source,
    databases,
    wayBack,
    phase: 'copying',
  });
  await cluster.confirm();
}

/**
 * Handles a repeated `migrate start`: replaces the stored source login, and resumes replication if
 * an error has stopped it.
 */
export const attach = ({ shard, row }: Found, context: MigrateContext): Promise<void> =>
  withOffer(context, row.value.source, async (offered) => {
    const { installation, signal } = context;
    const { id, source, broken } = row.value;
    const { assignment } = (await installation.migration.read()).value;
    // Keeps the stored CA, so that a forgotten --ca-file does not turn verification off.
    const accountPasswords = { ...assignment?.login.accountPasswords, ...offered.accountPasswords };
    const login = { ...assignment?.login, ...offered, accountPasswords };
    await briefly(sourceServer(login), signal, uuidOf).catch((error: Error) => {
      signal.throwIfAborted();
      throw new Refused(
        `Cannot log in to ${source}, so the migration keeps its login. ${error.message}`,
      );
    });
    await updateLogins(installation.migration, (stored) => ({
      ...stored,
      assignment: { id, shard, login },
    }));
    if (broken === undefined) return `Continuing the migration from ${source}.`;
    await briefly(clusterOf(installation, shard), signal, (cluster) =>
      record(cluster, row, { broken: undefined }),
    );
    return `Retrying the migration from ${source}.`;
  });
