import type { V1Volume, V1VolumeMount, V1VolumeProjection } from '@kubernetes/client-node';
import type { Settings } from '../../common/config/settings.ts';
import {
  CERTIFICATE_SECRET,
  CERTIFIED,
  WATCHED_CERTIFICATES_PATH,
} from '../../common/deployment/kubernetes.ts';
import type { Server } from '../../common/expiry/certificates.ts';

/** The mount of {@link watchedCertificates}. */
export const WATCHED_MOUNT: V1VolumeMount = {
  name: 'watched-certificates',
  mountPath: WATCHED_CERTIFICATES_PATH,
  readOnly: true,
};

/** Optional, because the operator itself creates one Secret, and must start without the others. */
const source = (server: Server, name: string, key: string): V1VolumeProjection => ({
  secret: { name, optional: true, items: [{ key, path: `${server}.crt` }] },
});

/** The certificates whose expiry the operator reports, without their keys. */
export function watchedCertificates({ tls, edge, databaseOnly }: Settings): V1Volume {
  const own = CERTIFICATE_SECRET.name;
  const ofApi = [
    source('redis', own, CERTIFIED.redis.certificate),
    source('sentinel', own, CERTIFIED.sentinel.certificate),
    ...(edge.tls.secret === '' ? [] : [source('https', edge.tls.secret, 'tls.crt')]),
  ];
  const mysql = source('mysql', tls.secret || own, CERTIFIED.mysql.certificate);
  const sources = [mysql, ...(databaseOnly ? [] : ofApi)];
  return { name: WATCHED_MOUNT.name, projected: { defaultMode: 0o440, sources } };
}
