import {
  APP,
  LABELS,
  MIGRATION_SECRET,
  PORTS,
  WORKLOADS,
} from '../../common/deployment/kubernetes.ts';
import type { Store } from '../../common/deployment/store.ts';
import { Kube } from '../../common/kubernetes-client/client.ts';
import type { Logins } from '../../migrate/state.ts';
import { loginStore } from './installation/stores.ts';

/* A command's side of a migration, with the permissions of its user. */

/** Lets the reconciler's pod connect to a port. Kubernetes deletes the policy with the Secret. */
async function allowSource(kube: Kube, sourcePort: number): Promise<void> {
  const existing = await kube.find('networkPolicies', WORKLOADS.maintenance);
  // As the pod's only policy, ours would block its other connections.
  if (existing?.spec.podSelector === undefined) return;
  const { name, uid } = (await kube.get('secrets', MIGRATION_SECRET)).metadata;
  // Behind a Service, a policy sees the port of the pod.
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

/** The logins of a migration. Writing an offer also makes its source reachable. */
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
