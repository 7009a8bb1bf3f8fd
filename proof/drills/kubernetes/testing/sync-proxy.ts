import assert from 'node:assert/strict';
import type { V1ContainerStatus } from '@kubernetes/client-node';
import { SYNC_PROXY, podNames } from '../../../../common/deployment/kubernetes.ts';
import { signalServer } from '../../../../platform/kubernetes/processes.ts';
import type { Installation } from './installation.ts';
import { asRoot } from './tls.ts';

const POLL_MS = 500;
const TIMEOUT_MS = 120_000;

const CHANNEL = `SELECT host, service_state, @@sync_relay_log, ssl_allowed, ssl_verify_server_certificate
  FROM performance_schema.replication_connection_configuration
  JOIN performance_schema.replication_connection_status USING (channel_name)
  WHERE channel_name = ''`;

async function replicasOf(installation: Installation): Promise<readonly string[]> {
  const primary = await installation.primary();
  return podNames('mysql').filter((pod) => pod !== primary);
}

/** Waits until both replicas use their sync proxies, with sync_relay_log = 0 and verified TLS. */
export async function untilProxied(installation: Installation): Promise<void> {
  const expected = `sync-proxy.mysql.${installation.namespace}.svc.cluster.local\tON\t0\tYES\tYES\n`;
  const areProxied = async (): Promise<boolean> => {
    for (const pod of await replicasOf(installation))
      assert.equal(await asRoot(installation, pod, CHANNEL), expected);
    return true;
  };
  await installation.until('Replication through the sync proxies', areProxied, POLL_MS, TIMEOUT_MS);
}

/**
 * Kills a replica's sync proxy, and waits until the replica uses the restarted one. Asserts that
 * neither the primary nor the replica's MySQL container has changed.
 */
export async function killSyncProxy(installation: Installation): Promise<void> {
  const replicas = await replicasOf(installation);
  const [pod = ''] = replicas;
  const statusOf = async (container: string): Promise<V1ContainerStatus> => {
    const { containerStatuses = [] } = (await installation.get('pods', pod)).status;
    return containerStatuses.find(({ name }) => name === container) ?? assert.fail(container);
  };
  const mysql = await statusOf('mysql');
  const proxy = await statusOf(SYNC_PROXY);
  await signalServer(installation, pod, { container: SYNC_PROXY, process: 'node|*/node' }, 'KILL');
  const isRestarted = async (): Promise<boolean> => {
    const { restartCount, ready } = await statusOf(SYNC_PROXY);
    return ready && restartCount > proxy.restartCount;
  };
  await installation.until('The restart of the sync proxy', isRestarted, POLL_MS, TIMEOUT_MS);
  await untilProxied(installation);
  assert.equal((await statusOf('mysql')).containerID, mysql.containerID);
  assert.deepEqual(await replicasOf(installation), replicas);
}
