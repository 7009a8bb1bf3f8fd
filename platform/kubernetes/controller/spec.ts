import { ConfigError } from '../../../common/config/environment.ts';
import { resolveSettings, type Settings } from '../../../common/config/settings.ts';
import { SUSPEND_ANNOTATION } from '../../../common/deployment/custom-resource.ts';
import { refused, waiting, type Obstacle, type Resource } from './resource.ts';

/** The release and the image of the running controller. */
export interface Identity {
  readonly version: string;
  readonly image: string;
}

export interface ValidSpec {
  readonly kind: 'valid';
  readonly settings: Settings;
}

function* unsupported(settings: Settings, namespace: string): Generator<string> {
  if (settings.namespace !== namespace)
    yield `namespace: the installation is in the namespace of its resource, ${namespace}. Remove the setting`;
  if (settings.edge.virtualIp.enabled && !settings.databaseOnly)
    yield 'edge.virtualIp.enabled: the virtual IP needs cluster-wide permissions, which the controller lacks. Use edge.service: LoadBalancer, or install with holdfast synth';
  if (settings.backup.password !== '')
    yield 'backup.password: remove the setting, and put BACKUP_PASSWORD into the Secret holdfast-backup';
}

/** During `helm upgrade`, the old controller sees the new spec before it is replaced. */
function forAnotherController({ spec }: Resource, own: Identity): Obstacle | undefined {
  const { holdfast: image = own.image } = (spec?.['images'] ?? {}) as { holdfast?: string };
  const { version = own.version } = spec ?? {};
  if (image === own.image && version === own.version) return undefined;
  return waiting(
    'AwaitingController',
    `The spec is for holdfast ${version} in the image ${image}, and this controller is ${own.version} ` +
      `in ${own.image}. If its Deployment is not being updated, set images.holdfast to the image of the chart's version. After a failed upgrade with Helm 3, add --force`,
  );
}

/** Validates a resource's spec, and returns its settings. */
export function readSpec(resource: Resource, own: Identity): Obstacle | ValidSpec {
  const { namespace, annotations } = resource.metadata;
  if (annotations?.[SUSPEND_ANNOTATION] === 'true') {
    const message = `The controller changes nothing until the annotation ${SUSPEND_ANNOTATION} is removed`;
    return { kind: 'suspended', reason: 'Suspended', message };
  }
  const obstacle = forAnotherController(resource, own);
  if (obstacle !== undefined) return obstacle;
  const layers = [
    { source: 'metadata', values: { namespace, images: { holdfast: own.image } } },
    { source: 'spec', values: { ...resource.spec, version: undefined } },
  ];
  try {
    const { settings } = resolveSettings(layers, 'kubernetes');
    const problems = [...unsupported(settings, namespace)];
    return problems.length > 0 ? refused('InvalidSpec', problems) : { kind: 'valid', settings };
  } catch (error) {
    if (error instanceof ConfigError) return refused('InvalidSpec', error.problems);
    throw error;
  }
}
