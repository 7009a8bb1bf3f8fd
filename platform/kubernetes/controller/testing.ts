import { settingsFrom, type Settings } from '../../../common/config/settings.ts';
import type { Pod } from '../objects.ts';
import type { Live } from './live.ts';
import { keyOf, type LiveObject } from './objects.ts';
import { render } from './render.ts';

export const settingsOf = (values: object = {}): Settings =>
  settingsFrom([{ namespace: 'shop', databaseOnly: true }, values]);

export const NOTHING: Live = {
  namespace: 'shop',
  objects: new Map(),
  claims: [],
  pods: [],
  forbidden: [],
  collections: [],
};

export const withObjects = (live: Live, ...added: readonly object[]): Live => ({
  ...live,
  objects: new Map([
    ...live.objects,
    ...(added as LiveObject[]).map((one) => [keyOf(one), one] as const),
  ]),
});

export const configMap = (name: string, data: object): object => ({
  kind: 'ConfigMap',
  metadata: { name, namespace: 'shop' },
  data,
});

/** The objects that a controller of this version has applied. */
export function applied(values: object = {}, version = '1.0.0'): Live {
  const objects = structuredClone(render(settingsOf(values), NOTHING));
  const inventory = { version, objects: objects.map(keyOf).join('\n') };
  return withObjects(NOTHING, ...objects, configMap('holdfast-controller', inventory));
}

/** A ready pod. */
export const pod = (name: string, labels: object = {}): Pod =>
  ({
    metadata: {
      name,
      namespace: 'shop',
      labels: { 'app.kubernetes.io/component': name.split('-')[0], ...labels },
    },
    status: { conditions: [{ type: 'Ready', status: 'True' }] },
  }) as unknown as Pod;
