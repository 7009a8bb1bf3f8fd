import { stringify } from 'yaml';
import { copyAccess } from '../../charts-ts/components/secret-copies.ts';
import type { Manifest } from '../../charts-ts/objects.ts';
import { manifestsOf } from '../../charts-ts/synth.ts';
import { DEFAULTS } from '../../common/config/settings.ts';
import {
  API_GROUP,
  API_VERSION,
  CONTROLLER,
  RESOURCE_KIND,
  RESOURCE_NAME,
} from '../../common/deployment/custom-resource.ts';
import { NEVER_DELETED } from '../../common/deployment/gitops.ts';
import { APP, LABELS } from '../../common/deployment/kubernetes.ts';
import { SHARD_OF_LABEL } from '../../common/deployment/shard-names.ts';
import packageJson from '../../package.json' with { type: 'json' };
import {
  CONTROLLER_POLICY,
  controllerAccess,
  controllerObjects,
  RELEASE_NAMESPACE,
} from './controller.ts';
import { CRD } from './crd.ts';
import { block, computed, documents, isOn, value } from './template.ts';
import { valuesSchema } from './values-schema.ts';

/*
 * Generates the Helm chart in packaging/helm/. The chart contains no workload of the database: it
 * passes its values to the controller, and supplies what the controller's Role cannot create.
 */

const SHARD_NAMESPACE = '{{ $namespace }}';

/** Running pods need these objects, or hold their data in them, so `helm uninstall` leaves them. */
const kept = (manifest: Manifest, labels: Record<string, string> = {}): Manifest => ({
  ...manifest,
  metadata: {
    ...manifest.metadata,
    labels: { ...manifest.metadata?.labels, ...labels },
    annotations: { ...NEVER_DELETED, 'helm.sh/resource-policy': 'keep' },
  },
});

/** The cluster-scoped objects of one kind, as `synth` generates them for a namespace. */
const clusterScoped = (kind: string, namespace: string): readonly Manifest[] =>
  (manifestsOf({ ...DEFAULTS, namespace })['00-namespace.yaml'] as readonly Manifest[]).filter(
    (manifest) => manifest.kind === kind,
  );

const ifCreated = (setting: string, manifests: readonly Manifest[]): string =>
  block(`if ${isOn(`create.${setting}`)}`, documents(manifests));

const controllerTemplate = (): string =>
  [
    block(
      'if regexMatch "^(default|kube-.*)$" .Release.Namespace',
      '{{- fail "holdfast needs a dedicated namespace. Add: --namespace NAME --create-namespace" }}\n',
    ),
    // The policy stays with `create.networkPolicies: false`, or the controller could not prune the others.
    documents([...controllerObjects(), CONTROLLER_POLICY]),
    ifCreated(
      'priorityClasses',
      clusterScoped('PriorityClass', RELEASE_NAMESPACE).map((one) => kept(one)),
    ),
  ].join('');

function shardsTemplate(): string {
  const ofShard = (manifests: readonly Manifest[]): readonly Manifest[] =>
    manifests.map((one) => kept(one, { [SHARD_OF_LABEL]: RELEASE_NAMESPACE }));
  return block(
    `range untilStep 1 (${value('mysql.shards')} | default 1 | int) 1`,
    '{{- $namespace := printf "%s-shard-%d" $.Release.Namespace . }}\n',
    ifCreated('namespace', ofShard(clusterScoped('Namespace', SHARD_NAMESPACE))),
    ifCreated('priorityClasses', ofShard(clusterScoped('PriorityClass', SHARD_NAMESPACE))),
    documents(ofShard(controllerAccess(SHARD_NAMESPACE))),
  );
}

function copiesTemplate(): string {
  const names = computed('toJson $secrets') as unknown as string[];
  const manifests = copyAccess(RELEASE_NAMESPACE, SHARD_NAMESPACE, names).map((one) =>
    Object.assign(one, { metadata: { ...one.metadata, labels: { [LABELS.name]: APP } } }),
  );
  return block(
    'range $namespace, $secrets := include "holdfast.copies" . | fromJson',
    documents(manifests),
  );
}

const RESOURCE: Manifest = {
  apiVersion: `${API_GROUP}/${API_VERSION}`,
  kind: RESOURCE_KIND,
  metadata: {
    name: RESOURCE_NAME,
    namespace: RELEASE_NAMESPACE,
    labels: { [LABELS.name]: CONTROLLER },
  },
  spec: computed('include "holdfast.spec" .'),
};

const VALUES = `# The values are the settings of holdfast.yaml: see docs/reference/configuration.md.
# Only this default differs. false adds the reference API, with nginx and Redis.
databaseOnly: true

# databases:
#   shop: { copyTo: [shop] }
#   blog: {}
# mysql:
#   storage: { size: 20Gi }
#   resources: { memory: 4Gi }
`;

const NOTES = `The controller now applies these values. To wait for it, and to see the state:

  kubectl -n {{ .Release.Namespace }} wait holdfast/${RESOURCE_NAME} --for=condition=Ready --timeout=10m
  kubectl -n {{ .Release.Namespace }} get holdfast -o wide

Backups, switchovers and other commands run in the controller's pod:

  kubectl -n {{ .Release.Namespace }} exec deployment/${CONTROLLER} -- holdfast --help

helm uninstall removes only the controller. MySQL keeps running, and keeps its data.
{{ include "holdfast.warnings" (list "" (omit .Values "global")) }}
`;

/** The chart's generated files, by path. Only templates/_helpers.tpl is edited directly. */
export function chartFiles(): Readonly<Record<string, string>> {
  const { name, version, description, keywords } = packageJson;
  // packaging/package-chart.sh replaces this with the published image.
  const annotations = { 'holdfast/image': DEFAULTS.images.holdfast };
  const chart = {
    apiVersion: 'v2',
    name,
    description,
    keywords,
    version,
    appVersion: version,
    annotations,
  };
  return {
    'Chart.yaml': `# Generated from packaging/helm-generator/ by npm run docs.\n${stringify(chart)}`,
    'values.yaml': VALUES,
    'values.schema.json': `${JSON.stringify(valuesSchema(), undefined, 2)}\n`,
    'crds/holdfast.yaml': documents([CRD]),
    'templates/controller.yaml': controllerTemplate(),
    'templates/holdfast.yaml': documents([RESOURCE]),
    'templates/shards.yaml': shardsTemplate(),
    'templates/secret-copies.yaml': copiesTemplate(),
    'templates/NOTES.txt': NOTES,
  };
}
