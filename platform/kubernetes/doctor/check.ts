import { WORKLOADS } from '../../../common/deployment/kubernetes.ts';
import { SHARD_OF_LABEL } from '../../../common/deployment/shard-names.ts';
import { checkStatus } from '../../doctor/check-status.ts';
import {
  both,
  error,
  judged,
  ok,
  sentence,
  unknown,
  valueOr,
  type Finding,
} from '../../doctor/finding.ts';
import { checkKindHost } from '../../doctor/kind-host.ts';
import type { Report } from '../../doctor/report.ts';
import { checkTestReads } from '../../doctor/test-reads.ts';
import { checkCapacity } from './check-capacity.ts';
import { checkController } from './check-controller.ts';
import { checkNodes, checkZones } from './check-nodes.ts';
import {
  checkApiServerPort,
  checkDomain,
  checkIpFamily,
  checkNodePorts,
  checkOpenShift,
  checkVersion,
} from './check-platform.ts';
import { checkPods } from './check-pods.ts';
import { checkSecrets } from './check-secrets.ts';
import { checkClaims, checkStorageClasses } from './check-storage.ts';
import { checkWorkloads } from './check-workloads.ts';
import { nameOf, workloadsIn } from './objects.ts';
import type { Cluster, ClusterObservation, InstallationObservation } from './observe.ts';
import { checkPermissions } from './permissions.ts';
import { checkPrerequisites } from './prerequisites.ts';

/** Checks that the Kubernetes cluster can run the installation's objects. */
function checkFit(cluster: Cluster, namespace: string): readonly Finding[] {
  const { nodes, apiServer } = cluster;
  // Leave out the objects of additional shards, whose workloads are the same as shard 0's. Only the
  // capacity check needs all shards.
  const objects = cluster.objects.filter(
    (one) => one.metadata?.labels?.[SHARD_OF_LABEL] !== namespace,
  );
  const workloads = workloadsIn(objects);
  const withShards = workloadsIn(cluster.objects);
  const namespaces = new Set([namespace, ...withShards.map(({ metadata }) => metadata?.namespace)]);
  const named = (name: string) => workloads.filter((one) => nameOf(one) === name);
  const installation = valueOr(cluster.installation, undefined);
  const claims = installation === undefined ? [] : valueOr(installation.claims, []);
  const isInstalled = installation !== undefined;
  return [
    checkVersion(cluster.version),
    ...judged('permissions', cluster.denied, (denied) =>
      checkPermissions(denied, isInstalled, cluster.management !== undefined),
    ),
    ...judged('zones', nodes, (all) =>
      named(WORKLOADS.mysql).map((mysql) => checkZones(mysql, all)),
    ),
    ...judged('nodes', nodes, (all) => checkNodes(workloads, all)),
    ...judged('capacity', both(nodes, cluster.tenants), ([all, tenants]) =>
      checkCapacity(
        withShards,
        all,
        tenants.filter((pod) => !namespaces.has(pod.namespace)),
      ),
    ),
    ...judged('storage-class', cluster.storageClasses, (classes) =>
      checkStorageClasses(workloads, classes, claims),
    ),
    ...judged('api-server-port', apiServer, (slice) => [checkApiServerPort(objects, slice)]),
    ...judged('ip-family', apiServer, (slice) => [checkIpFamily(slice)]),
    ...judged('openshift', cluster.apiGroups, (groups) => [checkOpenShift(workloads, groups)]),
    ...judged('cluster-domain', cluster.domain, (domain) =>
      named(WORKLOADS.mysql).map((mysql) => checkDomain(mysql, domain)),
    ),
    ...judged('node-port', cluster.nodePorts, (taken) => checkNodePorts(objects, taken)),
    ...judged('prerequisites', cluster.absent, checkPrerequisites),
    ...checkKindHost(cluster.kindHost),
    ...judged('secrets', cluster.secrets, (names) =>
      checkSecrets(workloads, names, { namespace, isInstalled }),
    ),
  ];
}

function checkInstallation(
  installation: InstallationObservation,
  { denied }: Cluster,
): readonly Finding[] {
  const { objects, logs } = installation;
  const workloads = workloadsIn(objects);
  const events = valueOr(installation.events, []);
  // Querying the operator needs permissions for pods/exec and Leases. If either is missing, report
  // that the check could not run, and not that the operator is down.
  const isBlind = valueOr(denied, undefined)?.operate.some(
    ({ resource, subresource }) => subresource === 'exec' || resource === 'leases',
  );
  const status =
    isBlind === true
      ? { failure: 'reading the Lease or pods/exec is forbidden.' }
      : installation.status;
  return [
    ...judged('events', installation.events, () => []),
    ...checkWorkloads(workloads, events),
    ...judged('claims', installation.claims, (claims) => checkClaims(claims, workloads, events)),
    ...judged('pods', installation.pods, (pods) => checkPods(pods, { events, logs })),
    ...(valueOr(installation.pods, undefined)?.length === 0
      ? [
          unknown(
            'operator',
            'This check could not run: there are no pods.',
            'Fix the other findings first.',
          ),
        ]
      : judged('operator', status, checkStatus)),
    ...judged('reads', installation.reads, checkTestReads),
  ];
}

const BASES: Readonly<Record<Cluster['basis'], string>> = {
  settings: 'your settings',
  resource: 'the Holdfast resource',
  installation: 'the installed objects',
};

/** Turns an observation of the cluster into the doctor's report. It does no I/O. */
export function checkCluster({
  namespace,
  context,
  cluster: observed,
}: ClusterObservation): Report {
  const subject = `The namespace ${namespace} in the kubectl context ${context}`;
  if ('failure' in observed) {
    const remedy =
      'Select the cluster with kubectl config use-context, and check that kubectl version reaches it.';
    const cause = `${sentence(observed.failure)} No other check could run.`;
    return { subject, installed: false, findings: [error('connection', cause, remedy)] };
  }
  const cluster = observed.value;
  const installed = valueOr(cluster.installation, undefined) !== undefined;
  return {
    subject: `${subject}, checked with ${BASES[cluster.basis]}`,
    installed,
    findings: [
      ...checkFit(cluster, namespace),
      ...(cluster.management === undefined ? [] : checkController(cluster.management, namespace)),
      ...judged('installation', cluster.installation, (installation) =>
        installation === undefined
          ? [ok('installation', 'holdfast is not installed in this namespace yet.')]
          : checkInstallation(installation, cluster),
      ),
    ],
  };
}
