import type { V1EnvVar, V1PodSpec, V1StatefulSet, V1Volume } from '@kubernetes/client-node';
import { mebibytes } from '../../common/config/quantity.ts';
import { readerSettingsOf, type ReaderSettings } from '../../common/config/reader-api.ts';
import { READER_AGENT_MIB } from '../../common/config/sections/readers.ts';
import type { Settings } from '../../common/config/settings.ts';
import {
  CERTIFICATE_SECRET,
  PASSWORDS_PATH,
  PORTS,
  SECRET,
  serviceHost,
  TLS_FILES,
  WORKLOADS,
} from '../../common/deployment/kubernetes.ts';
import { commandOf } from '../../common/deployment/programs.ts';
import { accountKey, secretNameOf } from '../../common/mysql/database-names.ts';
import { READER_USER, USERS } from '../../common/names.ts';
import { withMemberHosts } from '../member-hosts.ts';
import {
  disruptionBudget,
  scaledMetaOf,
  selectorOf,
  service,
  servicePort,
  type Manifest,
} from '../objects.ts';
import {
  caVariable,
  CERTIFICATE_MOUNT,
  certificateVolume,
  claim,
  fromSecret,
  healthProbes,
  httpProbe,
  listening,
  membersVariable,
  PASSWORDS_MOUNT,
  podBasics,
  podVariable,
  scratch,
  SMALL_HEAP,
  variable,
} from '../pods.ts';
import { copyingNode, inMysqlImage, MYSQL_USER } from './in-mysql-image.ts';

const VOLUME = '/var/lib/mysql';

function settingsVariable(settings: Settings): V1EnvVar {
  const { resources, storage } = settings.readers;
  const own: ReaderSettings = {
    ...readerSettingsOf(settings),
    memoryMiB: mebibytes(resources.memory) - READER_AGENT_MIB,
    burstMemoryMiB: settings.mysql.burstMemoryMiB,
    volumeMiB: mebibytes(storage.size),
  };
  // Kubernetes would expand $(NAME) in an environment variable.
  return variable('READER_SETTINGS', JSON.stringify(own).replaceAll('$', String.raw`\u0024`));
}

/** A certificate that the user supplies may have only the gateway's public names. */
const gatewayVariables = ({ gateway: { tls }, namespace, cluster }: Settings): V1EnvVar[] => [
  variable('GATEWAY_HOST', serviceHost(WORKLOADS.gateway, namespace, cluster.domain)),
  variable('GATEWAY_PORT', PORTS.gateway),
  fromSecret('GATEWAY_CA', {
    name: tls.secret || CERTIFICATE_SECRET.name,
    key: CERTIFICATE_SECRET.ca,
  }),
  variable('GATEWAY_VERIFY_NAME', tls.secret === '' ? 'yes' : 'no'),
];

const environmentOf = (settings: Settings): V1EnvVar[] => [
  podVariable('NAME', 'metadata.name'),
  variable('STATUS_PORT', PORTS.readerStatus),
  variable('READER_PORT', PORTS.reader),
  variable('READER_DIRECTORY', `${VOLUME}/reader`),
  settingsVariable(settings),
  variable('READER_CERTIFICATE', TLS_FILES.certificate),
  variable('READER_KEY', TLS_FILES.key),
  membersVariable(settings),
  caVariable('mysql', settings),
  variable('PASSWORDS', PASSWORDS_PATH),
  ...gatewayVariables(settings),
];

/** The pod waits until the maintenance reconciler has created the readers' account. */
const PASSWORDS: V1Volume = {
  name: PASSWORDS_MOUNT.name,
  projected: {
    defaultMode: 0o440,
    sources: [
      {
        secret: { name: SECRET.name, items: [{ key: USERS.replication, path: USERS.replication }] },
      },
      {
        secret: {
          name: secretNameOf(accountKey(READER_USER)),
          items: [{ key: 'password', path: READER_USER }],
        },
      },
    ],
  },
};

const podOf = (settings: Settings): V1PodSpec => ({
  ...podBasics(settings, 'reader', MYSQL_USER),
  initContainers: [copyingNode(settings)],
  containers: [
    inMysqlImage(settings, settings.readers.resources, {
      name: 'reader',
      ...listening(commandOf('reader', SMALL_HEAP), environmentOf(settings)),
      ports: [
        { name: 'mysql', containerPort: PORTS.reader },
        { name: 'metrics', containerPort: PORTS.readerStatus },
      ],
      readinessProbe: httpProbe('/readyz', 'metrics', { periodSeconds: 2, timeoutSeconds: 5 }),
      ...healthProbes('metrics'),
      volumeMounts: [{ name: 'data', mountPath: VOLUME }, PASSWORDS_MOUNT, CERTIFICATE_MOUNT],
    }),
  ],
  volumes: [
    scratch('tools', '1Gi'),
    scratch('tmp', '64Mi'),
    PASSWORDS,
    certificateVolume('reader', settings),
  ],
});

const objectsOf = (settings: Settings): readonly Manifest[] => [
  service('reader', [servicePort('mysql', PORTS.reader)], {}),
  disruptionBudget('reader'),
  {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: scaledMetaOf('reader', settings.readers.replicas),
    spec: {
      serviceName: 'reader',
      podManagementPolicy: 'Parallel',
      updateStrategy: { type: 'RollingUpdate' },
      selector: { matchLabels: selectorOf('reader') },
      template: {
        metadata: { labels: selectorOf('reader') },
        spec: withMemberHosts(podOf(settings)),
      },
      persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Retain', whenScaled: 'Retain' },
      volumeClaimTemplates: [claim('data', 'reader', settings.readers.storage)],
    },
  } satisfies V1StatefulSet,
];

/** The readers and their endpoint. Without readers there is no StatefulSet, which would fix their volume size. */
export const reader = (settings: Settings): readonly Manifest[] =>
  settings.readers.replicas === 0 ? [] : objectsOf(settings);
