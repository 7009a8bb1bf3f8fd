/*
 * `holdfast synth` generates the Kubernetes manifests of an installation from its settings. This
 * file checks them against the previous output, and replaces the output directory's content.
 *
 * - synth.ts assembles all objects into files, in the order in which they are applied.
 * - components/ defines the workloads, from the building blocks in pods.ts and objects.ts.
 * - network.ts, rbac.ts and scheduling.ts provide NetworkPolicies, Roles and pod placement.
 * - scripts/ has the shell scripts that run in the pods.
 * - monitoring/ has the Prometheus alerts and the Grafana dashboard.
 * - index.ts exports the same objects as a cdk8s construct.
 */
import { mkdirSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { join, relative } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { ConfigError } from '../common/config/environment.ts';
import { loadSettings, type Sources } from '../common/config/load.ts';
import { exposureWarnings } from '../common/config/sections/api.ts';
import { gatewayWarnings } from '../common/config/sections/gateway.ts';
import { printWarnings } from '../common/config/warnings.ts';
import { APP, LABELS, labelSelector, WORKLOADS } from '../common/deployment/kubernetes.ts';
import { virtualIpNamespace } from '../common/deployment/virtual-ip-pods.ts';
import { diskProblem } from '../common/errors/problem.ts';
import { EXIT, pathFrom, print } from '../common/terminal/command.ts';
import { movedWarnings, refuseChanges } from './changes.ts';
import { apiRemovalHint, isForApi } from './database-only.ts';
import type { Manifest } from './objects.ts';
import { FIRST_FILES, writeManifests } from './synth.ts';

interface SynthOptions extends Sources {
  /** The directory for the manifests. */
  readonly out: string;
  readonly namespace?: string;
  /** True if the user passed a namespace option, which then overrides the `namespace` setting. */
  readonly hasNamespace?: boolean;
  /** Checks the settings against the running installation instead of the previous output. */
  readonly live?: boolean;
}

/** `holdfast synth`: writes the manifests for Kubernetes. */
export async function synth(options: SynthOptions): Promise<number> {
  const { settings, out: directory, namespace, hasNamespace = false } = options;
  const set = [...(options.set ?? []), ...(hasNamespace ? [`namespace=${namespace}`] : [])];
  const { settings: all, file, warnings } = loadSettings('kubernetes', { settings, set });
  printWarnings([
    ...warnings,
    ...(all.databaseOnly ? [] : exposureWarnings(all)),
    ...gatewayWarnings(all),
  ]);
  const live =
    options.live === true ? await (await import('./live.ts')).liveStatefulSets(all) : undefined;
  let previous: readonly unknown[];
  try {
    mkdirSync(directory, { recursive: true });
    previous = manifestsIn(directory);
    refuseChanges(live ?? previous, all, live ? undefined : directory);
    // Deletes in reverse order. The first manifest file is how synth recognizes its own output
    // directory, so that file must remain if this loop is interrupted.
    for (const name of readdirSync(directory).toSorted().toReversed())
      rmSync(join(directory, name));
    writeManifests(all, directory);
  } catch (error) {
    throw diskProblem(error, 'Writing the manifests', directory);
  }
  if (live === undefined) printWarnings(movedWarnings(previous, all.namespace));
  const count = readdirSync(directory).length;
  const next = `kubectl apply -f ${relative(pathFrom('.'), directory) || '.'}/`;
  const by = file === undefined ? '' : `, with the settings in ${relative(pathFrom('.'), file)}`;
  print(`${directory}: ${count} files for the namespace ${all.namespace}${by}. Next: ${next}`);
  if (all.databaseOnly && previous.some(isForApi)) print(apiRemovalHint(all.namespace));
  const hasVirtualIp = all.edge.virtualIp.enabled && !all.databaseOnly;
  if (!hasVirtualIp && previous.some(isKind('DaemonSet'))) print(removalHint(all.namespace));
  if (!all.backup.enabled && previous.some(isSet(WORKLOADS.backup)))
    print(backupHint(all.namespace));
  if (all.readers.replicas === 0 && previous.some(isSet(WORKLOADS.reader)))
    print(readersHint(all.namespace));
  if (!all.create.namespace && previous.some(isKind('Namespace')))
    print(namespaceWarning(all.namespace));
  if (!all.create.networkPolicies && previous.some(isKind('NetworkPolicy')))
    print(policiesHint(all.namespace));
  return EXIT.ok;
}

const isKind =
  (kind: string) =>
  (manifest: unknown): boolean =>
    (manifest as { readonly kind?: string } | null)?.kind === kind;

const isSet =
  (name: string) =>
  (manifest: unknown): boolean =>
    isKind('StatefulSet')(manifest) && (manifest as Manifest).metadata?.name === name;

const readersHint = (namespace: string): string =>
  'The readers are no longer in the manifests, and kubectl apply does not remove them. Run: ' +
  `kubectl -n ${namespace} delete statefulset,service,pdb,networkpolicy,pvc -l ${labelSelector(WORKLOADS.reader)}`;

const backupHint = (namespace: string): string =>
  'The backup pod is no longer in the manifests, and kubectl apply does not remove it. Run this, ' +
  `also in the namespace of each further shard: kubectl -n ${namespace} delete statefulset,service ${WORKLOADS.backup}`;

const namespaceWarning = (namespace: string): string =>
  `The Namespace ${namespace} is no longer in the manifests. If you apply with pruning (kubectl ` +
  '--prune, Flux, Argo CD), protect it first: pruning would delete it with all data.';

const policiesHint = (namespace: string): string =>
  'The NetworkPolicies are no longer in the manifests, and kubectl apply does not remove them. ' +
  `Run: kubectl -n ${namespace} delete networkpolicy -l ${LABELS.name}=${APP}`;

const removalHint = (namespace: string): string =>
  'The virtual IP is no longer in the manifests, and kubectl apply does not remove it. Run: ' +
  `kubectl -n ${namespace} delete namespace,clusterrole,clusterrolebinding,role,rolebinding ` +
  virtualIpNamespace(namespace);

/**
 * Reads the manifests that an earlier run wrote to the output directory, which is about to be
 * emptied.
 * @throws ConfigError if the directory contains any other files
 */
export function manifestsIn(directory: string): readonly unknown[] {
  const entries = readdirSync(directory, { withFileTypes: true });
  const others = entries.filter((one) => !one.isFile() || !one.name.endsWith('.yaml'));
  const isOurs = entries.length === 0 || entries.some(({ name }) => FIRST_FILES.includes(name));
  if (others.length > 0 || !isOurs) {
    const names = (others.length === 0 ? entries : others).map(({ name }) => name).toSorted();
    throw new ConfigError([
      `--out ${directory} contains files that holdfast synth did not write ` +
        `(${names.slice(0, 3).join(', ')}), which would be deleted; choose a new directory`,
    ]);
  }
  return entries
    .map(({ name }) => name)
    .toSorted()
    .flatMap((name) =>
      parseAllDocuments(readFileSync(join(directory, name), 'utf8')).map(
        (document) => document.toJS() as unknown,
      ),
    );
}
