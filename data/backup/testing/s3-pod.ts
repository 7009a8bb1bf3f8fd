import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { kubectl } from '../../../charts-ts/testing/namespace.ts';
import { BACKUP_SECRET } from '../../../common/deployment/kubernetes.ts';
import { makeCertificate, type Certified } from '../../../common/security/certificate.ts';

const PORT = 9000;

/**
 * Starts the S3 server of `s3.ts` in a new namespace, which the caller deletes.
 * @param image any image with Node.js
 * @param authority the CA that signs the server's certificate; omit it for plain HTTP
 * @returns the location of a backup repository
 */
export async function startS3Pod(
  namespace: string,
  image: string,
  authority?: Certified,
): Promise<string> {
  const host = `store.${namespace}.svc.cluster.local`;
  const tls = authority && (await makeCertificate(authority, { names: [host], days: 2 }));
  const start = tls
    ? `s3.startS3().then(({ server }) => require('node:https')
        .createServer(${JSON.stringify({ cert: tls.certificate, key: tls.key })})
        .on('request', (...both) => server.emit('request', ...both)).listen(${PORT}))`
    : `s3.startS3(${PORT}, '0.0.0.0')`;
  const metadata = { name: 'store', namespace, labels: { app: 'store' } };
  const code = readFileSync(join(import.meta.dirname, 's3.ts'), 'utf8');
  const container = {
    name: 'store',
    image,
    command: ['node', '-e', `import('/s3/s3.ts').then((s3) => ${start})`],
    volumeMounts: [{ name: 'code', mountPath: '/s3' }],
  };
  const pod = {
    containers: [container],
    volumes: [{ name: 'code', configMap: { name: 'store' } }],
    terminationGracePeriodSeconds: 0,
  };
  const service = { selector: metadata.labels, ports: [{ port: PORT }] };
  kubectl(
    ['apply', '-f', '-'],
    [
      { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } },
      { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { 's3.ts': code } },
      { apiVersion: 'v1', kind: 'Service', metadata, spec: service },
      { apiVersion: 'v1', kind: 'Pod', metadata, spec: pod },
    ],
  );
  return `s3:${tls ? 'https' : 'http'}://${host}:${PORT}/backups`;
}

/** Builds the Secret with the credentials for the repository of {@link startS3Pod}. */
export const backupSecret = (authority?: Certified): object => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name: BACKUP_SECRET },
  stringData: {
    BACKUP_PASSWORD: 'correct horse',
    AWS_ACCESS_KEY_ID: 'any',
    AWS_SECRET_ACCESS_KEY: 'any',
    ...(authority && {
      RESTIC_CACERT: '/etc/holdfast-backup/ca.crt',
      'ca.crt': authority.certificate,
    }),
  },
});
