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
import type { V1StatefulSet } from '@kubernetes/client-node';
import { parseAllDocuments } from 'yaml';
import { APP, LABELS, SECRET } from '../common/deployment/kubernetes.ts';
import { shardNamespace } from '../common/deployment/shards.ts';
import { virtualIpNamespace } from '../common/deployment/virtual-ip-pods.ts';
import { diskProblem } from '../common/errors/problem.ts';
import { EXIT, pathFrom, print } from '../common/terminal/command.ts';
import { ConfigError } from '../config/environment.ts';
import { loadSettings, printWarnings, type Sources } from '../config/load.ts';
import { exposureWarnings } from '../config/sections/api.ts';
import type { Settings } from '../config/settings.ts';
import { apiRemovalHint, isForApi } from './database-only.ts';
import type { Manifest } from './objects.ts';
import { FIRST_FILES, manifestsOf, writeManifests } from './synth.ts';

interface SynthOptions extends Sources {
  /** The directory for the manifests. */
  readonly out: string;
  readonly namespace?: string;
  /** True if the user passed a namespace option, which then overrides the `namespace` setting. */
  readonly hasNamespace?: boolean;
}

/** `holdfast synth`: writes the manifests for Kubernetes. */
export async function synth(options: SynthOptions): Promise<number> {
  const { settings, out: directory, namespace, hasNamespace = false } = options;
  const set = [...(options.set ?? []), ...(hasNamespace ? [`namespace=${namespace}`] : [])];
  const { settings: all, file, warnings } = loadSettings('kubernetes', { settings, set });
  printWarnings([...warnings, ...(all.databaseOnly ? [] : exposureWarnings(all))]);
  let previous: readonly unknown[];
  try {
    mkdirSync(directory, { recursive: true });
    previous = manifestsIn(directory);
    const forbidden = forbiddenChanges(previous, Object.values(manifestsOf(all)).flat());
    if (forbidden.length > 0) {
      const remedy = `${directory} was generated with the old values: keep those, or delete that directory if it was never applied or its installation was removed. To expand a volume, keep storage.size and set storage.growTo`;
      throw new ConfigError([...forbidden, remedy]);
    }
    refuseFewerShards(previous, all, directory);
    // Deletes in reverse order. The first manifest file is how synth recognizes its own output
    // directory, so that file must remain if this loop is interrupted.
    for (const name of readdirSync(directory).toSorted().toReversed())
      rmSync(join(directory, name));
    writeManifests(all, directory);
  } catch (error) {
    throw diskProblem(error, 'Writing the manifests', directory);
  }
  const count = readdirSync(directory).length;
  const next = `kubectl apply -f ${relative(pathFrom('.'), directory) || '.'}/`;
  const by = file === undefined ? '' : `, with the settings in ${relative(pathFrom('.'), file)}`;
  print(`${directory}: ${count} files for the namespace ${all.namespace}${by}. Next: ${next}`);
  if (previous.some(isKind('Secret'))) print(pruneWarning(all.namespace));
  if (all.databaseOnly && previous.some(isForApi)) print(apiRemovalHint(all.namespace));
  const hasVirtualIp = all.edge.virtualIp.enabled && !all.databaseOnly;
  if (!hasVirtualIp && previous.some(isKind('DaemonSet'))) print(removalHint(all.namespace));
  if (!all.create.namespace && previous.some(isKind('Namespace')))
    print(namespaceWarning(all.namespace));
  if (!all.create.networkPolicies && previous.some(isKind('NetworkPolicy')))
    print(policiesHint(all.namespace));
  return EXIT.ok;
}

/**
 * Refuses to lower `mysql.shards`: an apply with pruning would delete the dropped shards' volumes.
 */
function refuseFewerShards(
  previous: readonly unknown[],
  { namespace, mysql: { shards } }: Settings,
  directory: string,
): void {
  const dropped = shardNamespace(namespace, shards);
  if (
    !(previous as readonly (Manifest | null)[]).some((one) => one?.metadata?.namespace === dropped)
  )
    return;
  throw new ConfigError([
    `mysql.shards: ${directory} was generated with more than ${shards}, and shards cannot be removed, because rows are never moved. Keep the old value, or delete that directory if it was never applied or its installation was removed`,
  ]);
}

const isKind =
  (kind: string) =>
  (manifest: unknown): boolean =>
    (manifest as { readonly kind?: string } | null)?.kind === kind;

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

/** The warning for an upgrade from manifests that still contained the passwords Secret. */
const pruneWarning = (namespace: string): string =>
  `The Secret ${SECRET.name} in ${namespace} is no longer in the manifests, and must not be ` +
  'deleted. If you apply with pruning (kubectl --prune, Flux, Argo CD), protect it first: see ' +
  '"Upgrading from 0.2.0" in docs/guides/upgrade.md.';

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

/**
 * Reads a StatefulSet's volume size and storage class, which are immutable in Kubernetes. The keys
 * of the result are the names of the corresponding settings.
 */
const fixedIn = ({ spec }: V1StatefulSet): Readonly<Record<string, string>> => {
  const claim = spec?.volumeClaimTemplates?.[0]?.spec;
  return {
    'storage.size': claim?.resources?.requests?.['storage'] ?? '',
    'storage.class': claim?.storageClassName ?? '',
  };
};

/**
 * Finds changes to immutable fields, which would make `kubectl apply` fail halfway.
 * @returns one message for each such change
 */
export function forbiddenChanges(
  before: readonly unknown[],
  after: readonly unknown[],
): readonly string[] {
  const setsIn = (manifests: readonly unknown[]): readonly V1StatefulSet[] =>
    (manifests as readonly (V1StatefulSet | null)[])
      .filter((one) => one?.kind === 'StatefulSet')
      .map((one) => one as V1StatefulSet);
  return setsIn(after).flatMap((now) => {
    const { name, namespace } = now.metadata ?? {};
    const old = setsIn(before).find(
      ({ metadata }) => metadata?.name === name && metadata?.namespace === namespace,
    );
    if (old === undefined) return [];
    const were = fixedIn(old);
    const are = fixedIn(now);
    return Object.keys(are)
      .filter((key) => were[key] !== are[key])
      .map(
        (key) =>
          `${name}.${key}: this StatefulSet field is immutable, and cannot change from "${were[key]}" to "${are[key]}"`,
      );
  });
}
