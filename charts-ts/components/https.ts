import type { V1Container, V1PodSpec, V1ServicePort } from '@kubernetes/client-node';
import type { Settings } from '../../common/config/settings.ts';
import { PORTS } from '../../common/deployment/kubernetes.ts';
import { commandOf } from '../../common/deployment/programs.ts';
import type { TlsSettings } from '../../common/servers/nginx/tls.ts';
import { containerBasics, scratch } from '../pods.ts';
import type { Plain } from './access.ts';

/*
 * HTTPS for the nginx pods. A sidecar validates the certificate in the Secret and copies it for
 * nginx.
 */

const SOURCE = { name: 'https-secret', mountPath: '/etc/holdfast-https', readOnly: true };
const STORE = { name: 'https', mountPath: '/run/https' };

/** The TLS settings of nginx, or undefined if HTTPS is off. */
export const tlsOf = ({ edge }: Settings): TlsSettings | undefined =>
  edge.tls.secret === ''
    ? undefined
    : { port: PORTS.edgeHttps, store: `${STORE.mountPath}/store`, nginxVersion: '1.27.4' };

export const httpsPorts = ({ edge: { tls, service } }: Settings): V1ServicePort[] =>
  tls.secret === ''
    ? []
    : [
        {
          name: 'https',
          port: 443,
          targetPort: 'https',
          protocol: 'TCP',
          ...(service === 'NodePort' ? { nodePort: tls.nodePort } : {}),
        },
      ];

/** Adds the HTTPS port and the certificate sidecar to an nginx pod, if `edge.tls.secret` is set. */
export function withHttps(settings: Settings, pod: Plain<V1PodSpec>): V1PodSpec {
  const tls = tlsOf(settings);
  if (tls === undefined) return pod;
  const copier = (name: string, ...options: readonly string[]): V1Container => ({
    ...containerBasics(settings, 'holdfast', { cpu: '10m', memory: '128Mi' }),
    name,
    command: [
      ...commandOf('copy-certificate', ['--max-semi-space-size=1']),
      ...options,
      `${SOURCE.mountPath}/tls.crt`,
      `${SOURCE.mountPath}/tls.key`,
      tls.store,
    ],
    terminationMessagePolicy: 'FallbackToLogsOnError',
    volumeMounts: [SOURCE, STORE],
  });
  const serving = (nginx: Plain<V1Container>): V1Container => ({
    ...nginx,
    ports: [...(nginx.ports ?? []), { name: 'https', containerPort: tls.port }],
    volumeMounts: [...(nginx.volumeMounts ?? []), { ...STORE, readOnly: true }],
  });
  return {
    ...pod,
    initContainers: [copier('first-certificate')],
    containers: [...pod.containers.map(serving), copier('certificate', '--follow')],
    volumes: [
      ...(pod.volumes ?? []),
      { name: SOURCE.name, secret: { secretName: settings.edge.tls.secret, defaultMode: 0o440 } },
      scratch(STORE.name, '8Mi', 'Memory'),
    ],
  };
}
