import type { Node } from './kinds.ts';

/**
 * Converts the schema for editors and for Helm: drops holdfast's annotations and makes all settings
 * optional.
 */
export function forEditors(node: Node): Readonly<Record<string, unknown>> {
  const {
    type,
    description,
    minimum,
    maximum,
    pattern,
    enum: words,
    items,
    properties,
    additionalProperties: more,
  } = node;
  const children = Object.entries(properties ?? {}).filter(([, child]) => child.secret !== true);
  return {
    type: type === 'string' && words === undefined ? ['string', 'number'] : type,
    description,
    default: node.default,
    minimum,
    maximum,
    pattern,
    enum: words,
    items: items && forEditors(items),
    properties:
      properties && Object.fromEntries(children.map(([key, child]) => [key, forEditors(child)])),
    additionalProperties: typeof more === 'object' ? forEditors(more) : more,
  };
}
