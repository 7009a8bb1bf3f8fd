import type { V1Deployment } from '@kubernetes/client-node';
import { manifestsOf } from '../../../charts-ts/synth.ts';
import { settingsFrom } from '../../../common/config/settings.ts';
import { CONTROLLER } from '../../../common/deployment/custom-resource.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import { observe, valueOr, type Observed } from '../../doctor/finding.ts';
import type { Resource } from '../controller/resource.ts';
import { findResource } from '../holdfast-resource.ts';
import type { KubernetesObject } from './objects.ts';

/** The objects of the Helm chart. A value is undefined if its object does not exist. */
export interface Management {
  readonly resource: Observed<Resource | undefined>;
  readonly controller: Observed<V1Deployment | undefined>;
}

/** @returns undefined if the user sees neither a Holdfast resource nor its controller */
export async function managementIn(kube: Kube): Promise<Management | undefined> {
  const [resource, controller] = await Promise.all([
    observe(() => findResource(kube)),
    observe(() => kube.find('deployments', CONTROLLER)),
  ]);
  const seen = valueOr(resource, undefined) ?? valueOr(controller, undefined);
  return seen && { resource, controller };
}

/** The objects that the spec describes. There are none if it is unreadable or invalid. */
export async function manifestsFor(
  { resource }: Management,
  namespace: string,
): Promise<readonly KubernetesObject[]> {
  const spec = valueOr(resource, undefined)?.spec;
  if (spec === undefined) return [];
  const files = await observe(() =>
    manifestsOf(settingsFrom([{ ...spec, version: undefined, namespace }])),
  );
  return Object.values(valueOr(files, {})).flat() as KubernetesObject[];
}
