import type { V1EndpointSlice } from '@kubernetes/client-node';
import { WORKLOADS } from '../../../common/deployment/kubernetes.ts';
import { error, ok, orOk, unknown, warning, type Finding } from '../../doctor/finding.ts';
import { listed, nameOf, ofKind, type KubernetesObject, type Workload } from './objects.ts';

/*
 * Checks for properties that vary between clusters, such as the version, the domain and the IP
 * family.
 */

const OLDEST_MINOR = 27;

export function checkVersion(version: string): Finding {
  const [, minor] = /^v1\.(\d+)/.exec(version) ?? [];
  const needed = `holdfast needs 1.${OLDEST_MINOR} or newer`;
  if (minor === undefined)
    return unknown(
      'version',
      `The version "${version}" is not recognized.`,
      `Check it: ${needed}.`,
    );
  return Number(minor) >= OLDEST_MINOR
    ? ok('version', `Kubernetes ${version}.`)
    : error('version', `This is Kubernetes ${version}, and ${needed}.`, 'Upgrade the cluster.');
}

/**
 * Checks that the operator's NetworkPolicy allows the port on which the Kubernetes API server
 * actually listens. Allowing the Service's port is not enough, because network plugins apply
 * policies after translating the Service address to an endpoint.
 */
export function checkApiServerPort(
  objects: readonly KubernetesObject[],
  { ports = [] }: V1EndpointSlice,
): Finding {
  const policy = ofKind(objects, 'NetworkPolicy').find((one) => nameOf(one) === WORKLOADS.operator);
  if (policy === undefined)
    return ok('api-server-port', 'holdfast has no NetworkPolicy for the operator.');
  const allowed = (policy.spec?.egress ?? [])
    .filter(({ to }) => to === undefined)
    .flatMap((rule) => rule.ports ?? [])
    .filter(({ protocol = 'TCP' }) => protocol === 'TCP')
    .map(({ port }) => String(port));
  const used = ports.map(({ port }) => String(port));
  const blocked = used.filter((port) => !allowed.includes(port));
  if (blocked.length === 0)
    return ok('api-server-port', `The NetworkPolicy allows port ${listed(used)}.`);
  return error(
    'api-server-port',
    `The API server listens on port ${listed(blocked)}, which the operator's NetworkPolicy does not allow. Where policies are enforced, nothing starts.`,
    `Set cluster.apiServerPorts=${[...new Set(['443', ...used])].join(',')}.`,
  );
}

export function checkOpenShift(
  workloads: readonly Workload[],
  apiGroups: readonly string[],
): Finding {
  if (!apiGroups.includes('security.openshift.io'))
    return ok('openshift', 'This is not OpenShift.');
  if (workloads.every(({ spec }) => spec.template.spec.securityContext?.runAsUser === undefined))
    return ok('openshift', 'This is OpenShift, and the pods leave their user IDs to it.');
  return error(
    'openshift',
    'This is OpenShift, whose default SecurityContextConstraints refuse the fixed user IDs of the pods.',
    'Set cluster.assignsUserIds=true before the first apply.',
  );
}

const variableOf = (workload: Workload, name: string) =>
  workload.spec.template.spec.containers[0]?.env?.find((one) => one.name === name);

/** Checks the cluster's primary address family, which is read from the API server's endpoints. */
export function checkIpFamily({ addressType }: V1EndpointSlice): Finding {
  if (addressType !== 'IPv6')
    return ok('ip-family', `The primary address family is ${addressType}.`);
  return warning(
    'ip-family',
    'The cluster uses IPv6. holdfast listens on it, but has not been tested on such a cluster.',
    'Run the drills before you rely on it: see docs/guides/drills.md.',
  );
}

export function checkDomain(mysql: Workload, actual: string): Finding {
  // Extracts the cluster domain from MEMBERS_DOMAIN, which has the form
  // `mysql.NAMESPACE.svc.DOMAIN`.
  const used = variableOf(mysql, 'MEMBERS_DOMAIN')?.value?.split('.').slice(3).join('.') ?? '';
  if (used === actual) return ok('cluster-domain', `The cluster domain is ${actual}.`);
  return error(
    'cluster-domain',
    `The cluster domain is ${actual}, and the pods use ${used}, so their names do not resolve.`,
    `Set cluster.domain=${actual}.`,
  );
}

/**
 * Checks that no other Service uses a NodePort that holdfast needs.
 * @param taken the NodePorts in use, keyed by the `NAMESPACE/NAME` of their Service
 */
export function checkNodePorts(
  objects: readonly KubernetesObject[],
  taken: ReadonlyMap<string, readonly number[]>,
): readonly Finding[] {
  const problems = ofKind(objects, 'Service').flatMap(({ metadata, spec }) =>
    (spec?.ports ?? []).flatMap(({ nodePort = 0, name }) =>
      [...taken]
        .filter(
          ([owner, ports]) =>
            ports.includes(nodePort) && owner !== `${metadata?.namespace}/${metadata?.name}`,
        )
        .map(([owner]) =>
          error(
            'node-port',
            `The node port ${nodePort} belongs to the Service ${owner}.`,
            `Choose another ${name === WORKLOADS.edge ? 'edge.nodePort' : 'edge.tls.nodePort'}, or another edge.service.`,
          ),
        ),
    ),
  );
  return orOk(problems, 'node-port', 'No other Service has a node port that holdfast needs.');
}
