import { CERTIFICATE_SECRET, SECRET } from '../../../common/deployment/kubernetes.ts';
import type { Api, Paths } from '../../../common/kubernetes-client/api.ts';
import { planOwnership } from '../../../common/upgrades/secret-metadata.ts';
import { readSecret } from './secret.ts';

/**
 * Carries out {@link planOwnership} on the Secrets with the passwords and the certificates.
 * @throws ApiError
 */
export async function ownSecrets(api: Api, paths: Paths): Promise<void> {
  for (const { name } of [SECRET, CERTIFICATE_SECRET]) {
    const path = paths.secrets(name);
    const found = await readSecret(api, path);
    const body = found && planOwnership(found);
    if (body !== undefined) await api.call({ verb: 'patch', path, body });
  }
}
