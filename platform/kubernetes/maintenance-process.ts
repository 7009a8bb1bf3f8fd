import { readConfig, text } from '../../common/config/environment.ts';
import { DECLARED_PATH, type DeclaredStatus } from '../../common/deployment/custom-resource.ts';
import { PORTS } from '../../common/deployment/kubernetes.ts';
/*
 * The main program of the `maintenance` Deployment. It is safe to kill at any time.
 *
 * While it holds the Lease (installation/lease.ts), it runs the reconciler (platform/maintenance/) with the
 * Kubernetes adapter (installation/), reconciles the Secrets of shards and databases
 * (installation/secret-loops.ts), and supervises the follower of a migration (data/migrate/). At rest, these loops
 * sleep until an object changes (installation/watches.ts).
 */
import { RequestError } from '../../common/errors/api-error.ts';
import { Kube } from '../../common/kubernetes-client/client.ts';
import { jsonRoute, metricsRoute, statusServer } from '../../common/system/status-server.ts';
import { print } from '../../common/terminal/command.ts';
import { migrationMetrics } from '../../data/migrate/process/metrics.ts';
import { FollowerSupervisor } from '../../data/migrate/process/supervisor.ts';
import { OPERATIONS } from '../maintenance/operations.ts';
import { ROLLOUT_RELEASE } from '../maintenance/pause/next.ts';
import { Reconciler } from '../maintenance/reconciler.ts';
import { startFollower } from './installation/follower.ts';
import { IMAGE_GUARD, imageGuard } from './installation/image-guard.ts';
import { kubernetesInstallation } from './installation/index.ts';
import { Leadership } from './installation/lease.ts';
import { rolloutRelease } from './installation/pause.ts';
import { keepDatabases, keepShards, pendingWithoutLease } from './installation/secret-loops.ts';
import { loginStore, recordStore } from './installation/stores.ts';
import { RESYNC_MS, Watches } from './installation/watches.ts';

const { namespace } = readConfig(
  { namespace: { variable: 'POD_NAMESPACE', parse: text, meaning: 'namespace of this pod' } },
  process.env,
);

const stop = new AbortController();
const client = new Kube(namespace);
const watches = new Watches(client.api, print, stop.signal);
const follower = new FollowerSupervisor(loginStore(watches.readsOf(client)), PORTS.follower);
let pending = pendingWithoutLease;

const server = statusServer({
  // The follower's parent serves its metrics, so that they are available when the follower is down.
  '/metrics': metricsRoute(async () => await migrationMetrics(await follower.report()).metrics()),
  [DECLARED_PATH]: jsonRoute((): DeclaredStatus => ({ pending: pending() })),
  '/status': jsonRoute(async ({ socket }) => {
    // Errors can quote SQL from the migration source, which metrics clients must not see.
    if (socket.remoteAddress !== socket.localAddress)
      throw new RequestError('NOT_FOUND', 'This path is served only inside the pod.');
    return { migration: await follower.report() };
  }),
});

function lead(term: Kube, signal: AbortSignal): void {
  print('This pod is the active reconciler.');
  const kube = watches.readsOf(term);
  const loop = () => {
    const untilChange = watches.changes.subscribe(signal);
    return { signal, untilChange: () => untilChange(RESYNC_MS) };
  };
  const installation = kubernetesInstallation(kube);
  void keepShards(installation.shards, loop());
  pending = keepDatabases(kube, installation, loop());
  void follower.run({ start: startFollower, log: print, ...loop() });
  const operations = {
    [IMAGE_GUARD]: imageGuard(kube),
    [ROLLOUT_RELEASE]: rolloutRelease(kube),
    ...OPERATIONS,
  };
  void new Reconciler({
    installation,
    store: recordStore(kube),
    operations,
    log: print,
    ...loop(),
  }).run();
}

server.listen(PORTS.maintenance);
process.once('SIGTERM', () => stop.abort());
await new Leadership(client, print).run(lead, stop.signal);
process.exit(0);
