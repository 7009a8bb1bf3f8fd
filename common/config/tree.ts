/* Nested settings, addressed by paths such as `edge.cacheSeconds`. */

export type Tree = Record<string, unknown>;

export const isTree = (value: unknown): value is Tree =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

export const valueAt = (tree: unknown, path: string): unknown =>
  path.split('.').reduce((node, key) => (isTree(node) ? node[key] : undefined), tree);

/** Sets a value, and creates the sections above it. The keys must be those of the schema. */
export function setAt(tree: Tree, path: string, value: unknown): void {
  const keys = path.split('.');
  const last = keys.pop() ?? '';
  keys.reduce((node, key) => (node[key] ??= {}) as Tree, tree)[last] = value;
}
