import {
  CERTIFICATE_SECRET,
  ROLE_SERVICES,
  WORKLOADS,
} from '../../../common/deployment/kubernetes.ts';
import { Problem } from '../../../common/errors/problem.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import type { TlsPeer } from '../../../common/mysql-client/connections/encryption.ts';
import { secretValues } from '../objects.ts';

/**
 * Reads the CA certificate and the server name that verify a member behind a forwarded port.
 * @throws Problem
 */
export async function memberTls(kube: Kube): Promise<TlsPeer> {
  const { spec } = await kube.get('statefulSets', WORKLOADS.mysql);
  const volume = spec.template.spec?.volumes?.find(({ name }) => name === 'certificate');
  const secret = volume?.secret?.secretName ?? CERTIFICATE_SECRET.name;
  const ca = secretValues((await kube.get('secrets', secret)).data)[CERTIFICATE_SECRET.ca] ?? '';
  if (ca === '') {
    throw new Problem(
      `Cannot verify MySQL's certificate: the Secret ${secret} has no ${CERTIFICATE_SECRET.ca}. ` +
        'Add the certificate of its CA under that key.',
      { code: 'KUBECTL_FAILED' },
    );
  }
  // Every member's certificate has this name, whatever the cluster's domain is.
  return { ca, name: `${ROLE_SERVICES.primary}.${kube.namespace}.svc` };
}
