import { Type, type TUnsafe } from '@sinclair/typebox';
import { choice, objectName, section } from '../kinds.ts';
import { asString, fromJson, LABEL_VALUE, QUALIFIED_NAME, stringMap } from '../kubernetes-kinds.ts';
import { isTree } from '../tree.ts';

/** A Kubernetes toleration, as in a pod spec. */
export interface Toleration {
  key?: string;
  operator?: 'Equal' | 'Exists';
  value?: string;
  effect?: 'NoSchedule' | 'PreferNoSchedule' | 'NoExecute';
  tolerationSeconds?: number;
}

/** Validates a toleration early. The API server would reject it only midway through an apply. */
function toleration(given: unknown): unknown {
  if (!isTree(given)) return given;
  const { key, operator, value, effect, tolerationSeconds } = given;
  if (key === undefined && operator !== 'Exists')
    throw new Error('a toleration needs a key, or operator: Exists');
  if (operator === 'Exists' && (value ?? '') !== '')
    throw new Error('a toleration with operator: Exists has no value');
  if (tolerationSeconds !== undefined && effect !== 'NoExecute')
    throw new Error('tolerationSeconds needs effect: NoExecute');
  return value === undefined ? given : { ...given, value: asString(value) };
}

const tolerations = (description: string): TUnsafe<Toleration[]> =>
  Type.Unsafe<Toleration[]>({
    type: 'array',
    items: {
      type: 'object',
      properties: {
        key: { type: 'string', pattern: QUALIFIED_NAME },
        operator: { enum: ['Equal', 'Exists'] },
        value: { type: 'string', pattern: LABEL_VALUE },
        effect: { enum: ['NoSchedule', 'PreferNoSchedule', 'NoExecute'] },
        tolerationSeconds: { type: 'integer' },
      },
      additionalProperties: false,
    },
    default: [],
    expected:
      'a list of tolerations, such as [{key: dedicated, value: database, effect: NoSchedule}]',
    normalize: (value: unknown) => [fromJson(value)].flat().map(toleration),
    description,
  });

/** `scheduling`: the nodes on which pods run. */
export const scheduling = section(
  {
    zones: choice('preferred', ['preferred', 'required'], {
      description:
        'How pods are [spread over zones](../guides/platforms.md#nodes-and-zones). `preferred`: where possible. `required`: a pod waits rather than share a zone, which needs three zones.',
    }),
    nodeSelector: stringMap('labels', 'Labels that the nodes of all pods must have.'),
    tolerations: tolerations('Tolerations of all pods.'),
    mysql: section({
      nodeSelector: stringMap(
        'labels',
        'Added to `scheduling.nodeSelector` for the MySQL members. It overrides equal keys.',
      ),
      tolerations: tolerations('Added to `scheduling.tolerations` for the MySQL members.'),
    }),
    readers: section({
      nodeSelector: stringMap(
        'labels',
        'Added to `scheduling.nodeSelector` for the readers. It overrides equal keys.',
      ),
      tolerations: tolerations('Added to `scheduling.tolerations` for the readers.'),
    }),
    priorityClass: objectName(
      'PriorityClass',
      "An existing PriorityClass for all pods. Empty: holdfast's own, or none without `create.priorityClasses`.",
    ),
  },
  'kubernetes',
);
