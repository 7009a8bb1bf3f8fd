import type { V1Container, V1EnvVar, V1PodSpec } from '@kubernetes/client-node';
import { isOpenToNodes } from '../../common/config/sections/api.ts';
import type { Settings } from '../../common/config/settings.ts';
import { WEB_READY_SERVICE, WORKLOADS, serviceHost } from '../../common/deployment/kubernetes.ts';
import { variable } from '../pods.ts';

const MOUNT = { name: 'tokens', mountPath: '/etc/holdfast-tokens', readOnly: true };

/** Turns a class type of the Kubernetes client into a plain object type. */
export type Plain<T> = Pick<T, keyof T>;

/** Turns on the check for DNS rebinding where the API may be open on a developer's own machine. */
export function rebindingVariables(settings: Settings): V1EnvVar[] {
  if (!isOpenToNodes(settings)) return [];
  const hosts = [WORKLOADS.edge, WORKLOADS.web, WEB_READY_SERVICE].map((name) =>
    serviceHost(name, settings.namespace, settings.cluster.domain),
  );
  const { corsOrigins } = settings.api;
  return [
    variable('API_SERVICE_HOSTS', hosts.join()),
    ...(corsOrigins === '' ? [] : [variable('API_CORS_ORIGINS', corsOrigins)]),
  ];
}

/** Adds the token file to a web pod, if the API needs tokens. */
export function withTokens({ api }: Settings, pod: Plain<V1PodSpec>): V1PodSpec {
  if (api.auth === 'none') return pod;
  // Mark the Secret volume as optional, so that deleting the Secret revokes the API tokens. With a
  // required volume, the kubelet would keep the deleted tokens mounted.
  const secret = { secretName: api.tokensSecret, defaultMode: 0o440, optional: true };
  const guarded = (web: Plain<V1Container>): V1Container => ({
    ...web,
    env: [
      ...(web.env ?? []),
      variable('API_AUTH', api.auth),
      variable('API_TOKENS_FILE', `${MOUNT.mountPath}/tokens`),
    ],
    volumeMounts: [...(web.volumeMounts ?? []), MOUNT],
  });
  return {
    ...pod,
    containers: pod.containers.map(guarded),
    volumes: [...(pod.volumes ?? []), { name: MOUNT.name, secret }],
  };
}
