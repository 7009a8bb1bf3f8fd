import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { PORTS, WORKLOADS } from '../../common/deployment/kubernetes.ts';
import { Problem } from '../../common/errors/problem.ts';
import { podsOf, type Pod } from '../../platform/kubernetes/objects.ts';
import type { Host } from '../fleet/connections.ts';
import { CLIENT_PROGRAM } from '../fleet/local.ts';
import { LOST, SURVIVOR, type FleetPlatform } from '../fleet/scenarios.ts';
import type { ClusterStage } from './cluster.ts';
import { requireCommands, runCommand } from './commands.ts';
import { Kubectl } from './kubectl.ts';
import { NODE_FAULTS, nodeOf, primaryTo } from './nodes.ts';
import { containerKill } from './pods.ts';
import { role } from './roles.ts';

const NAME = 'clients';

async function gatewayPod({ stack, signal }: ClusterStage, index: number): Promise<Pod> {
  const name = `${WORKLOADS.gateway}-${index}`;
  const pods = podsOf(await stack.pods(signal), WORKLOADS.gateway);
  const pod = pods.find(({ metadata }) => metadata.name === name);
  if (pod === undefined)
    throw new Problem(`This drill requires the pod ${name}. Set gateway.replicas to 2.`);
  return pod;
}

/**
 * Returns the manifests for the client pod. It runs on a gateway's node, which already has the
 * image with Node.js and mysql2.
 */
function objectsBeside({ spec }: Pod, namespace: string): readonly object[] {
  const gateway = spec.containers.find(({ name }) => name === 'gateway');
  const container = {
    name: NAME,
    image: gateway?.image,
    imagePullPolicy: 'IfNotPresent',
    command: ['sleep', '3600'],
    securityContext: gateway?.securityContext,
  };
  return [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } },
    // Kubernetes rejects a pod whose ServiceAccount does not exist yet.
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: NAME } },
    {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: NAME },
      spec: {
        serviceAccountName: NAME,
        automountServiceAccountToken: false,
        restartPolicy: 'Never',
        terminationGracePeriodSeconds: 0,
        nodeName: spec.nodeName,
        tolerations: spec.tolerations,
        securityContext: spec.securityContext,
        containers: [container],
      },
    },
  ];
}

/**
 * Creates a pod for the drill's SQL clients. Like an application, they run in another namespace and
 * connect through the gateway's Service.
 */
async function inPod(stage: ClusterStage): Promise<Host> {
  const { stack, signal, note } = stage;
  const namespace = `holdfast-drill-${randomBytes(3).toString('hex')}`;
  const items = objectsBeside(await gatewayPod(stage, SURVIVOR), namespace);
  const kubectl = new Kubectl(namespace, stack.kube.api);
  // Do not pass the drill's abort signal: an interrupted drill must also clean up.
  const remove = async (): Promise<void> => {
    await kubectl
      .run(['delete', 'namespace', namespace, '--wait=false', '--ignore-not-found'])
      .catch(() => note(`Cleanup failed. Run kubectl delete namespace ${namespace}.`));
  };
  note(
    `Starting the SQL clients in the namespace ${namespace}, which gateway.clients must admit …`,
  );
  try {
    const input = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
    await kubectl.run(['create', '-f', '-'], { input, signal });
    const wait = ['wait', '--for=condition=Ready', `pod/${NAME}`, '--timeout=110s'];
    await kubectl.run(wait, { timeoutMs: 120_000, signal });
  } catch (error) {
    await remove();
    throw error;
  }
  // Pass the client's source code inline, because the image does not include the drills. Imports
  // resolve from node_modules in the image's working directory.
  const program = [
    'node',
    '--input-type=module-typescript',
    '-e',
    readFileSync(CLIENT_PROGRAM, 'utf8'),
  ];
  return {
    launch: { argv: ['kubectl', '-n', namespace, 'exec', '-i', NAME, '--', ...program] },
    address: { host: `${WORKLOADS.gateway}.${stack.kube.namespace}.svc`, port: PORTS.gateway },
    [Symbol.asyncDispose]: remove,
  };
}

const { fail, restore, says } = NODE_FAULTS.cut;

export const CLUSTER_FLEET: FleetPlatform<ClusterStage> = {
  host: inPod,
  killPrimary: containerKill(role('mysql-primary')),
  prepareLoss: async (stage) => {
    requireCommands(stage.stack.commands, fail, restore);
    const lost = nodeOf(await gatewayPod(stage, LOST));
    if (lost === nodeOf(await gatewayPod(stage, SURVIVOR)))
      throw new Problem(
        `This drill requires gateways on different nodes, but both run on ${lost}. Delete one pod to reschedule it.`,
      );
    // Move the primary off the node that will fail. Otherwise a failover would release the lost
    // gateway's locks, and the drill would prove nothing.
    await primaryTo(stage, (node) => node !== lost);
  },
  silence: async (stage, steps, meanwhile) => {
    const node = nodeOf(await gatewayPod(stage, LOST));
    try {
      steps.did(`${node}, the node of gateway-${LOST}, ${says}.`);
      await runCommand(stage.stack.commands, fail, node);
      await meanwhile();
    } finally {
      await runCommand(stage.stack.commands, restore, node);
    }
    steps.did(`Restored: ${node}.`);
  },
};
