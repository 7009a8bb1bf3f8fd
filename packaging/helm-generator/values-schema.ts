import type { Node } from '../../common/config/kinds.ts';
import { SCHEMA } from '../../common/config/schema.ts';

type JsonSchema = Readonly<Record<string, unknown>>;

function typeOf({ type, enum: words }: Node, isItem: boolean): unknown {
  // A section whose lines are all commented out is null.
  if (type === 'object' && !isItem) return ['object', 'null'];
  return type === 'string' && words === undefined ? ['string', 'number'] : type;
}

/** Drops holdfast's annotations and the secrets, and makes all settings optional. */
function standardized(node: Node, isItem = false): JsonSchema {
  const { description, minimum, maximum, pattern, items, properties } = node;
  const { enum: words, additionalProperties: more } = node;
  const children = Object.entries(properties ?? {}).filter(([, child]) => child.secret !== true);
  return {
    type: typeOf(node, isItem),
    description,
    default: node.default,
    minimum,
    maximum,
    pattern,
    enum: words,
    items: items && standardized(items, true),
    additionalProperties: typeof more === 'object' ? standardized(more, true) : more,
    properties:
      properties &&
      Object.fromEntries(children.map(([key, child]) => [key, standardized(child, isItem)])),
  };
}

/** The JSON Schema of the chart's values, and for editors, of holdfast.yaml. */
export function valuesSchema(): JsonSchema {
  const { properties, ...schema } = standardized(SCHEMA);
  const global = {
    type: 'object',
    description: 'The values of a parent chart, which are ignored.',
  };
  return {
    $schema: 'http://json-schema.org/draft-07/schema#',
    ...schema,
    properties: { ...(properties as object), global },
  };
}
