import type { Manifest } from '../../charts-ts/objects.ts';
import type { Node } from '../../common/config/kinds.ts';
import { QUANTITY } from '../../common/config/quantity.ts';
import { SCHEMA } from '../../common/config/schema.ts';
import {
  API_GROUP,
  API_VERSION,
  RESOURCE_KIND,
  RESOURCE_NAME,
  RESOURCE_PLURAL,
} from '../../common/deployment/custom-resource.ts';
import { NEVER_DELETED, NEVER_SUBSTITUTED } from '../../common/deployment/gitops.ts';

/*
 * The CRD describes the settings, and leaves their validation to the controller. Helm never upgrades
 * a CRD, and installations of several releases share it, so it has no ranges or enums. It has no
 * defaults, because a stored default would override a derived one, such as the buffer pool's size.
 */

/** Without this, the API server would silently drop a misspelled setting. */
const PRESERVED = { 'x-kubernetes-preserve-unknown-fields': true };

const isScalar = (node: Node): boolean =>
  ['boolean', 'integer', 'string'].includes(node['type'] as string) &&
  !String(node['pattern']).includes(QUANTITY);

function propertiesOf({ properties = {} }: Node): Readonly<Record<string, object>> {
  const used = Object.entries(properties).filter(([, { platform }]) => platform !== 'local');
  return Object.fromEntries(used.map(([name, node]) => [name, structural(node)]));
}

/** For `kubectl explain`, which shows plain text. */
function descriptionOf(node: Node): string {
  const choices = (node['enum'] as readonly string[] | undefined)?.join(', ');
  const plain = (node.description ?? '').replaceAll(/\[([^\]]+)\]\([^)]+\)/g, '$1');
  return `${plain}${choices === undefined ? '' : ` One of ${choices}.`} Default: ${JSON.stringify(node.default)}.`;
}

function structural(node: Node): object {
  if (node.properties !== undefined)
    return { type: 'object', ...PRESERVED, properties: propertiesOf(node) };
  return {
    description: descriptionOf(node),
    ...(isScalar(node) ? { type: node['type'] } : PRESERVED),
  };
}

const text = (description: string): object => ({ type: 'string', description });

const SPEC = {
  type: 'object',
  description: 'The settings of holdfast.yaml.',
  ...PRESERVED,
  properties: {
    version: text('Set by the chart. A controller of another release leaves the spec alone.'),
    ...propertiesOf(SCHEMA),
  },
};

const CONDITION = {
  type: 'object',
  required: ['type', 'status'],
  properties: {
    type: text('Ready, Available, Reconciling, Stalled, Degraded or BackupsCurrent.'),
    status: text('True or False.'),
    reason: { type: 'string' },
    message: { type: 'string' },
    observedGeneration: { type: 'integer' },
    lastTransitionTime: { type: 'string', format: 'date-time' },
  },
};

const STATUS = {
  type: 'object',
  ...PRESERVED,
  description: 'The state of the installation, as the controller last saw it.',
  // Helm, Flux and Argo CD would consider a new resource without a status to be ready.
  default: {
    observedGeneration: -1,
    conditions: [
      {
        type: 'Ready',
        status: 'False',
        reason: 'AwaitingController',
        message: 'The controller has not seen this resource yet',
      },
    ],
  },
  properties: {
    observedGeneration: {
      type: 'integer',
      description: 'The generation that the status is about.',
    },
    primary: text('The primary of shard 0.'),
    members: text('The ready MySQL members of all shards, such as 2/3.'),
    lastBackup: text(
      'When the latest verified full backup was taken, in the shard with the oldest one.',
    ),
    restorable: {
      type: 'object',
      description: 'The latest period to which every shard can be restored with restore.until.',
      properties: {
        from: text('The earliest time.'),
        until: text('The latest time. It is refreshed about once a minute.'),
      },
    },
    conditions: {
      type: 'array',
      items: CONDITION,
      'x-kubernetes-list-type': 'map',
      'x-kubernetes-list-map-keys': ['type'],
    },
  },
};

const ready = (field: string): string => `.status.conditions[?(@.type=="Ready")].${field}`;

const COLUMNS = [
  { name: 'Ready', type: 'string', jsonPath: ready('status') },
  { name: 'Status', type: 'string', jsonPath: ready('reason') },
  { name: 'Primary', type: 'string', jsonPath: '.status.primary' },
  { name: 'Members', type: 'string', jsonPath: '.status.members' },
  { name: 'Last backup', type: 'date', jsonPath: '.status.lastBackup' },
  { name: 'Age', type: 'date', jsonPath: '.metadata.creationTimestamp' },
  { name: 'Message', type: 'string', jsonPath: ready('message'), priority: 1 },
];

export const CRD: Manifest = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: {
    name: `${RESOURCE_PLURAL}.${API_GROUP}`,
    // All installations of a cluster share it, so removing one of them must not prune it.
    annotations: { ...NEVER_DELETED, ...NEVER_SUBSTITUTED },
  },
  spec: {
    group: API_GROUP,
    scope: 'Namespaced',
    names: { kind: RESOURCE_KIND, plural: RESOURCE_PLURAL, singular: RESOURCE_KIND.toLowerCase() },
    versions: [
      {
        name: API_VERSION,
        served: true,
        storage: true,
        subresources: { status: {} },
        additionalPrinterColumns: COLUMNS,
        schema: {
          openAPIV3Schema: {
            type: 'object',
            description: 'A highly available MySQL installation. Deleting it deletes nothing else.',
            'x-kubernetes-validations': [
              {
                rule: `self.metadata.name == '${RESOURCE_NAME}'`,
                message: `the name must be ${RESOURCE_NAME}, because a namespace has room for one installation`,
              },
            ],
            properties: { spec: SPEC, status: STATUS },
          },
        },
      },
    ],
  },
};
