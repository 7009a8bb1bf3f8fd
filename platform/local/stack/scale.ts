import { availableParallelism } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { scalesApi, type Counts, type Tier } from '../../../common/config/sections/counts.ts';
import { READER_ACCOUNT } from '../../../common/config/sections/readers.ts';
import { needsApi } from '../../../common/deployment/database-only.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { accountKey } from '../../../common/mysql/database-names.ts';
import { handOver, reconcileSentinels } from '../../../common/servers/redis/sentinel-group.ts';
import { requestFor } from '../../maintenance/databases/declared.ts';
import { databases } from '../../maintenance/databases/operation.ts';
import { runInline } from '../../maintenance/inline.ts';
import type { Installation } from '../../maintenance/installation.ts';
import type { Replica, Tiers } from '../../maintenance/scale/tiers.ts';
import type { ProcessKind } from '../../status/process.ts';
import { fileStore } from '../databases/store.ts';
import { publishRedisAddresses } from '../redis/addresses.ts';
import { currentMaster } from '../redis/client.ts';
import { localSentinels } from '../redis/group.ts';
import { forgetMaster } from '../redis/start.ts';
import { STOP_ORDER, type ProcessSpec } from '../supervisor/spec.ts';
import { readSecrets } from './data-directory.ts';
import { requireFree } from './free-ports.ts';
import type { Host } from './host.ts';
import { allPorts, pathsIn, readerPorts } from './layout.ts';
import { storeCounts, validated, withCounts } from './scaled-counts.ts';
import { stackSpecs } from './specs.ts';
import type { StackDependencies } from './specs/dependencies.ts';
import { endpointsOf } from './specs/redis.ts';

type Report = (text: string) => void;

interface Scaling extends Pick<Host, 'supervisor' | 'signal'> {
  readonly report: Report;
}

const FIXED: readonly ProcessKind[] = [
  'mysql',
  'sync',
  'exporter',
  'operator',
  'backup',
  'follower',
];
const BACKENDS: readonly ProcessKind[] = ['redis', 'sentinel', 'web', 'reader'];
/**
 * The client-facing process kinds: nginx, the gateway, and the virtual IP's keepalived and relay.
 */
const EDGE = STOP_ORDER.filter((kind) => ![...FIXED, ...BACKENDS].includes(kind));

/** The time for the Koa processes to notice new Redis addresses, which they poll once a second. */
const DISCOVERY_MS = 1500;

const namesOf = (specs: readonly ProcessSpec[]): string => specs.map(({ name }) => name).join(', ');

const scalable = (specs: readonly ProcessSpec[]): readonly ProcessSpec[] =>
  specs.filter(({ kind }) => !FIXED.includes(kind));

const without = (
  specs: readonly ProcessSpec[],
  others: readonly ProcessSpec[],
): readonly ProcessSpec[] =>
  scalable(specs).filter(({ name }) => !others.some((other) => other.name === name));

const ofKind = (specs: readonly ProcessSpec[], kind: ProcessKind): readonly ProcessSpec[] =>
  specs.filter((spec) => spec.kind === kind);

/**
 * Scales the tiers of a local stack. New processes start before clients are routed to them, and
 * clients are routed away from old ones before those stop.
 */
export const localTiers = (host: Host, installation: () => Installation): Tiers => ({
  check: (counts) => check(host, counts),
  observe: (tier) =>
    Promise.resolve({
      count: host.parts().config.counts[tier],
      replicas: replicasOf(host, tier),
      isOrdered: true,
      maxSurge: availableParallelism(),
    }),
  setCount({ tier, count }, report) {
    const { dataDir, supervisor } = host;
    const config = withCounts(host.parts().config, { [tier]: count });
    storeCounts(config, dataDir);
    host.commit({ ...host.parts(), config });
    const added = without(stackSpecs(host.parts()), supervisor.specs);
    // Deletes any configuration left by an earlier Sentinel of the same name, because its master
    // and password may be stale.
    for (const { name } of ofKind(added, 'sentinel')) forgetMaster(pathsIn(dataDir).process(name));
    if (added.length > 0) report(`starting ${namesOf(added)}`);
    for (const spec of added) supervisor.start(spec);
    return Promise.resolve();
  },
  route: (tier, report) =>
    tier === 'reader'
      ? settleReaders(host, installation(), report)
      : route(host.parts(), { ...host, report }),
});

async function check(host: Host, counts: Partial<Counts>): Promise<void> {
  const parts = host.parts();
  const { settings, cacheLayer } = parts.config;
  if (settings.databaseOnly && scalesApi(counts)) throw needsApi('holdfast scale');
  if (counts.sentinel !== undefined && cacheLayer !== 'sentinel')
    throw new Problem(
      `This stack has no Sentinels, because redis.layer is ${cacheLayer}. Omit sentinel=${counts.sentinel}.`,
      { code: 'OPERATION_REFUSED' },
    );
  const config = validated(withCounts(parts.config, counts));
  const added = without(stackSpecs({ ...parts, config }), host.supervisor.specs);
  const { basePort, counts: wanted } = config;
  await requireFree(
    [...allPorts(basePort, wanted), ...readerPorts(basePort, wanted.reader)].filter(({ name }) =>
      // With a virtual IP, do not require a new nginx's port to be free. The stack already listens
      // on that port, to forward connections into the nginx's network namespace.
      added.some((spec) => spec.name === name && (spec.kind !== 'nginx' || !parts.network)),
    ),
  );
}

function replicasOf({ supervisor: { processes } }: Host, tier: Tier): readonly Replica[] {
  const own = processes.filter(({ kind }) => kind === (tier === 'edge' ? 'nginx' : tier));
  return own.map(({ name }) => {
    const names = [name, name.replace('nginx', 'keepalived')];
    const down = processes.find((one) => names.includes(one.name) && one.state !== 'running');
    if (down === undefined) return { name, state: 'ready' };
    if (down.state !== 'backing-off' || down.restarts <= 1) return { name, state: 'starting' };
    const reason = `${down.name} does not start. See npx holdfast logs ${down.name}.`;
    return { name, state: 'starting', failure: { reason, code: 'START_FAILED' } };
  });
}

/** Stops the surplus readers, and creates the account with which the others replicate. */
async function settleReaders(
  host: Host,
  installation: Installation,
  report: Report,
): Promise<void> {
  const surplus = without(host.supervisor.specs, stackSpecs(host.parts()));
  await remove(ofKind(surplus, 'reader'), { ...host, report });
  if (host.parts().config.counts.reader === 0) return;
  if ((await fileStore(host.dataDir).read(accountKey(READER_ACCOUNT.name))) !== undefined) return;
  if ((await host.status()).operator?.site?.role === 'standby') return;
  const context = { installation, report: () => {}, signal: host.signal };
  report(await runInline(databases, requestFor([READER_ACCOUNT]), context));
}

/** Routes all clients to the configured processes, and removes the surplus processes. */
async function route(parts: StackDependencies, scaling: Scaling): Promise<void> {
  const { supervisor } = scaling;
  const specs = stackSpecs(parts);
  const surplus = without(supervisor.specs, specs);
  publishRedisAddresses(parts.config, parts.dataDir);
  for (const kind of EDGE) await remove(ofKind(surplus, kind), scaling);
  await updateRemaining(specs, scaling);
  await remove(ofKind(surplus, 'web'), scaling);
  if (parts.config.cacheLayer === 'sentinel') return shrinkSentinelGroup(parts, surplus, scaling);
  const servers = ofKind(surplus, 'redis');
  if (servers.length > 0) await sleep(DISCOVERY_MS, undefined, { signal: scaling.signal });
  return remove(servers, scaling);
}

async function updateRemaining(
  specs: readonly ProcessSpec[],
  { supervisor, report }: Scaling,
): Promise<void> {
  const changed: ProcessSpec[] = [];
  for (const spec of scalable(specs)) {
    const old = supervisor.specs.find(({ name }) => name === spec.name);
    if (old === undefined) continue;
    if (old.revision === spec.revision) supervisor.adopt(spec);
    else if (EDGE.includes(spec.kind)) changed.push(spec);
  }
  if (changed.length > 0) report(`reloading ${namesOf(changed)}`);
  // Reloads all nginx processes at once. If they were reloaded in turn, all keep-alive clients
  // would end up on the same one.
  const reloadable = changed.filter(({ reload }) => reload !== undefined);
  await Promise.all(reloadable.map((spec) => supervisor.replace(spec)));
  for (const spec of changed.filter(({ reload }) => reload === undefined))
    await supervisor.replace(spec);
}

async function shrinkSentinelGroup(
  parts: StackDependencies,
  surplus: readonly ProcessSpec[],
  scaling: Scaling,
): Promise<void> {
  const group = localSentinels(parts, { report: scaling.report, signal: scaling.signal });
  const servers = ofKind(surplus, 'redis');
  if (servers.length > 0) {
    const { password } = readSecrets(pathsIn(parts.dataDir).secrets).redis;
    const master = await currentMaster(endpointsOf('sentinel', parts.config), password);
    // Stop the surplus Redis replicas before a surplus master. Otherwise, the Sentinels could
    // promote a replica that is about to be removed.
    await remove(
      servers.filter(({ port }) => port !== master?.port),
      scaling,
    );
    await handOver(group);
    await remove(
      servers.filter(({ port }) => port === master?.port),
      scaling,
    );
  }
  await remove(ofKind(surplus, 'sentinel'), scaling);
  await reconcileSentinels(group);
}

async function remove(specs: readonly ProcessSpec[], scaling: Scaling): Promise<void> {
  const { supervisor, report, signal } = scaling;
  if (specs.length === 0) return;
  signal.throwIfAborted();
  report(`stopping ${namesOf(specs)}`);
  await Promise.all(specs.map(({ name }) => supervisor.remove(name)));
}
