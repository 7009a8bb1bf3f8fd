import {
  APP,
  LABELS,
  MIGRATION_SECRET,
  PORTS,
  WORKLOADS,
} from '../../../common/deployment/kubernetes.ts';
import type { Store } from '../../../common/deployment/store.ts';
import { Kube } from '../../../common/kubernetes-client/client.ts';
import type { Logins } from '../../../data/migrate/state.ts';
import { loginStore } from '../installation/stores.ts';

/* The part of an online migration that runs in the CLI, with the user's RBAC permissions. */

/**
 * Creates a NetworkPolicy that lets the maintenance pod reach the MySQL server being migrated. The
 * migration's Secret owns the policy, so both are deleted together.
 */
async function allowSource(kube: Kube, sourcePort: number): Promise<void> {
  const existing = await kube.find('networkPolicies', WORKLOADS.maintenance);
  // Do nothing if the maintenance pod has no NetworkPolicy. Adding a first policy would block all
  // the pod's other outgoing connections.
  if (existing?.spec.podSelector === undefined) return;
  const { name, uid } = (await kube.get('secrets', MIGRATION_SECRET)).metadata;
  // Also allow MySQL's default port. If the source is behind a Service, a NetworkPolicy matches the
  // port of the source's pod, not the port of the Service.
  const ports = [...new Set([sourcePort, PORTS.mysql])].map((port) => ({ port }));
  await kube.create('networkPolicies', {
    metadata: {
      generateName: `${name}-`,
      labels: { [LABELS.name]: APP },
      ownerReferences: [{ apiVersion: 'v1', kind: 'Secret', name, uid }],
    },
    spec: { podSelector: existing.spec.podSelector, policyTypes: ['Egress'], egress: [{ ports }] },
  });
}

/**
 * Stores the credentials for a migration's source server. Writing new credentials (`offer`) also
 * creates a NetworkPolicy that allows connections to that server.
 */
export function kubernetesLogins(namespace: string): Store<Logins> {
  const kube = new Kube(namespace);
  const { read, write } = loginStore(kube);
  return {
    read,
    async write(logins, version) {
      if (!(await write(logins, version))) return false;
      if (logins.offer !== undefined) await allowSource(kube, logins.offer.login.port);
      return true;
    },
  };
}
