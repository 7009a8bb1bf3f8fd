import type { Node, Platform } from './kinds.ts';
import { SCHEMA } from './schema.ts';

/** A setting of the schema, as opposed to a section. */
export interface Field {
  /** The dotted path, such as `edge.cacheSeconds`. */
  readonly path: string;
  readonly node: Node;
  /** Undefined if the setting applies to both platforms. */
  readonly platform: Platform | undefined;
  /** The environment variable, such as `HOLDFAST_EDGE_CACHE_SECONDS`. */
  readonly variable: string;
}

const variableOf = (path: string): string =>
  `HOLDFAST_${path
    .replace('MiB', 'Mib')
    .replaceAll(/(?<=[a-z])(?=[A-Z])|\./g, '_')
    .toUpperCase()}`;

function fieldsBelow(node: Node, path: string, inherited: Platform | undefined): readonly Field[] {
  const platform = node.platform ?? inherited;
  if (node.properties === undefined) return [{ path, node, platform, variable: variableOf(path) }];
  return Object.entries(node.properties).flatMap(([key, child]) =>
    fieldsBelow(child, path === '' ? key : `${path}.${key}`, platform),
  );
}

/** All settings, in the order of the schema. */
export const FIELDS: readonly Field[] = fieldsBelow(SCHEMA, '', undefined);

/** The setting that accepts arbitrary keys, which are MySQL server options. */
export const MYSQL_CONFIG = 'mysql.config';

/** Finds a setting by path. A path below `mysql.config` resolves to `mysql.config` itself. */
export const fieldAt = (path: string): Field | undefined =>
  FIELDS.find(
    (field) => field.path === (path.startsWith(`${MYSQL_CONFIG}.`) ? MYSQL_CONFIG : path),
  );

export const appliesTo = (field: Field, platform: Platform): boolean =>
  (field.platform ?? platform) === platform;

export const defaultOf = ({ node }: Field, platform: Platform): unknown =>
  structuredClone((platform === 'local' ? node.localDefault : undefined) ?? node.default);
