import { hash } from 'node:crypto';
import type { Migration, Row } from '../../common/mysql-client/index.ts';
import { quoted } from '../../common/sql/quote.ts';
import { type FollowedTable, feedTriggers } from '../cache/feed-table.ts';
import { type FieldError, invalid, pointerTo } from '../http/errors.ts';
import type { Field, Fields, Values } from './field-types.ts';
import { Unreadable, readNumber } from './typed-text.ts';

type Json = Readonly<Record<string, unknown>>;

export interface Definition<F extends Fields> {
  /** The name of the table and of the last path segment: `property` is at `/api/property`. */
  readonly name: string;
  /** The plural of the name, for the OpenAPI document: `properties`. */
  readonly plural: string;
  /** The fields, in the order in which they appear in responses. */
  readonly fields: F;
  /** The list's sort field, of type time, day or count. Ties are sorted by id. */
  readonly sortedBy: string;
  /** In a sharded installation, the shard that stores all of the resource's rows. Default: 0. */
  readonly shard?: number;
}

/** A resource definition, plus the SQL, schemas and validation derived from it. */
export interface Resource<F extends Fields = Fields> extends Definition<F> {
  readonly path: string;
  /** The columns that {@link toJson} needs, for SELECT. */
  readonly columns: string;
  /**
   * SQL for a row's ETag: a hash of all fields, as 32 uppercase hexadecimal digits. It also changes
   * when the row is modified outside the API.
   */
  readonly etag: string;
  /** The JSON Schemas of the response and of the POST and PUT bodies, by name. */
  readonly schemas: Readonly<Record<string, Json>>;
  /** Creates the table, or adds the columns of new fields to it. */
  readonly migration: Migration;
  /** The table's change feed settings, for cache invalidation. */
  readonly followed: FollowedTable;
  /**
   * Validates a POST body, or a PUT body if `id` is given, and returns the values to store.
   * @throws Problem 422 that names every invalid field
   */
  validate(body: unknown, id?: number): Values<F>;
  /** Serializes a row, or stored values plus their id, as the JSON of a response. */
  readonly toJson: (row: Row) => string;
  /**
   * Converts a value of the sort field to a number: `2016-05-07 00:00:00` → 20160507000000. Null
   * maps to 0 and sorts first. Integer values are increased by 1, so that they sort after null.
   */
  readonly orderOf: (sortedBy: string | number | null) => number;
}

/** Column types whose sort order can be expressed as an integer. */
const SORTABLE = /^(?:DATE|INT)/;

/**
 * Derives a resource's SQL, schemas and validation from its definition.
 * @throws Error for an unsortable `sortedBy` field, an invalid name or an invalid shard number
 */
export function defineResource<const F extends Fields>(
  definition: Definition<F> & { readonly sortedBy: keyof F },
): Resource<F> {
  const { name, fields, sortedBy, shard = 0 } = definition;
  if (!SORTABLE.test(fields[sortedBy]?.column ?? '')) {
    throw new Error(
      `The list of ${name} cannot be sorted by ${sortedBy}: sortedBy must` +
        ' name a field of type time, day or count.',
    );
  }
  const unusable = [name, sortedBy].find((word) => !/^\w+$/.test(word));
  if (unusable !== undefined) {
    throw new Error(`${unusable} is not a valid MySQL identifier: use only letters, digits and _.`);
  }
  if (!Number.isInteger(shard) || shard < 0) {
    throw new Error(`The shard of ${name} must be a whole number from 0, not ${shard}.`);
  }
  const shift = orderShift(definition);
  const converted = Object.entries<Field>(fields).filter(([, field]) => 'toAnswer' in field);
  return {
    ...definition,
    path: `/api/${name}`,
    columns: ['id', ...Object.keys(fields)].map(quoted).join(', '),
    etag: etagOf(fields),
    schemas: schemasOf(definition),
    migration: migrationOf(definition),
    followed: followedOf(definition),
    validate: (body, id) => validate(fields, body, id),
    toJson: (row) => {
      const response: Record<string, unknown> = { ...row };
      for (const [column, field] of converted)
        if (row[column] !== null) response[column] = field.toAnswer?.(row[column] as never);
      return JSON.stringify(response);
    },
    orderOf: (value) => (value === null ? 0 : Number(`${value}`.replaceAll(/\D/g, '')) + shift),
  };
}

/** Capitalizes a resource name for the OpenAPI document: `property` → `Property`. */
export const titleOf = (name: string): string => name.charAt(0).toUpperCase() + name.slice(1);

function schemasOf({ name, fields }: Definition<Fields>): Readonly<Record<string, Json>> {
  const id = {
    type: 'integer',
    minimum: 1,
    maximum: Number.MAX_SAFE_INTEGER,
    description: 'Assigned by the service.',
  };
  // Make optional fields nullable. JSON Schema 2020-12 expresses that as a list of types.
  const properties = Object.fromEntries(
    Object.entries(fields).map(([field, { schema, isRequired }]) => [
      field,
      isRequired ? schema : { ...schema, type: [schema['type'], 'null'] },
    ]),
  );
  const needed = Object.keys(fields).filter((field) => fields[field]?.isRequired);
  const object = (all: Json, required: readonly string[]): Json => ({
    type: 'object',
    properties: all,
    required,
    additionalProperties: false,
  });
  const title = titleOf(name);
  return {
    [title]: object({ id, ...properties }, ['id', ...Object.keys(fields)]),
    [`New${title}`]: object(properties, needed),
    [`Replaced${title}`]: object({ id, ...properties }, needed),
  };
}

/**
 * Validates a request body, and returns the values to store.
 * @throws Problem 422 that lists the invalid fields
 */
function validate<F extends Fields>(fields: F, body: unknown, id: number | undefined): Values<F> {
  if (typeof body !== 'object' || body === null || Array.isArray(body))
    throw invalid(422, [{ field: '', pointer: '#', detail: 'The body must be a JSON object' }]);
  const errors: FieldError[] = [];
  const refuse = (field: string, detail: string): void => {
    errors.push({ field, pointer: pointerTo(field), detail });
  };
  const given = body as Json;
  const values: Record<string, unknown> = {};
  for (const [name, field] of Object.entries<Field>(fields)) {
    const value = normalize(field, given[name] ?? null);
    if (value instanceof Unreadable) refuse(name, value.detail);
    else if (field.isRequired && (value === null || value === '')) refuse(name, 'is required');
    else if (value !== null && !field.accepts(value)) refuse(name, `must be ${field.expected}`);
    else values[name] = value === null || !field.toStored ? value : field.toStored(value as never);
  }
  for (const [name, value] of Object.entries(given)) {
    if (name === 'id' && id !== undefined) {
      if ((typeof value === 'string' ? readNumber(value) : value) !== id)
        refuse(name, `must match the ID in the path (${id}) or be omitted`);
    } else if (!Object.hasOwn(fields, name)) refuse(name, 'is not a writable field');
  }
  if (errors.length > 0) throw invalid(422, errors);
  return values as Values<F>;
}

function normalize({ fromText }: Field, value: unknown): unknown {
  if (typeof value !== 'string' || fromText === undefined) return value;
  return value.trim() === '' ? null : (fromText(value) ?? value);
}

/**
 * Builds the SQL for a row's ETag, a hash of the row's fields. The fields are hashed as a JSON
 * array, so that NULL and '' give different hashes. Non-integer numbers and times are cast to text,
 * which is the same on every member.
 */
function etagOf(fields: Fields): string {
  const parts = Object.entries(fields).map(([field, { column }]) =>
    /^(?:VARCHAR|INT)/.test(column) ? quoted(field) : `CAST(${quoted(field)} AS CHAR)`,
  );
  return `UPPER(LEFT(SHA2(CAST(JSON_ARRAY(${parts.join(', ')}) AS CHAR), 256), 32))`;
}

/**
 * The amount added to a value of the sort field. NULL maps to 0, so integer fields are shifted by 1
 * to make the integer 0 sort after NULL.
 */
const orderShift = ({ fields, sortedBy }: Definition<Fields>): 0 | 1 =>
  fields[sortedBy]?.column.startsWith('INT') ? 1 : 0;

const followedOf = (definition: Definition<Fields>): FollowedTable => ({
  table: definition.name,
  order: `COALESCE(ROW.${quoted(definition.sortedBy)} + ${orderShift(definition)}, 0)`,
});

function migrationOf(definition: Definition<Fields>): Migration {
  const { name, fields, sortedBy } = definition;
  const table = quoted(name);
  const columns = Object.entries(fields).map(
    ([field, { column, isRequired }]) =>
      `${quoted(field)} ${column} ${isRequired ? 'NOT NULL' : 'NULL'}`,
  );
  const index = `KEY ${name}_by_${sortedBy} (${quoted(sortedBy)}, id)`;
  const statements = [
    `CREATE TABLE IF NOT EXISTS ${table} (
      id BIGINT UNSIGNED NOT NULL AUTO_INCREMENT PRIMARY KEY,
      ${[...columns, index].join(',\n      ')}
    ) DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_0900_bin`,
    // Add any columns and the index that an existing table lacks. The errors for those that already
    // exist are ignored.
    ...[...columns.map((column) => `COLUMN ${column}`), index].map(
      (part) => `ALTER TABLE ${table} ADD ${part}`,
    ),
    // Replace the triggers in one packet under a table lock, so that no change is missed.
    `LOCK TABLES ${table} WRITE; ${feedTriggers(followedOf(definition)).join('; ')}; UNLOCK TABLES`,
  ];
  return { name: `${name}-${hash('sha256', JSON.stringify(statements)).slice(0, 12)}`, statements };
}
