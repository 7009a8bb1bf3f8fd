import { Type, type TUnsafe } from '@sinclair/typebox';
import { isTree } from './tree.ts';

/* Setting types whose values are copied into Kubernetes objects unchanged. */

export const DNS_LABEL = '[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?';
const LABEL_PART = '[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?';

export const DNS_SUBDOMAIN = `${DNS_LABEL}(\\.${DNS_LABEL})*`;
/** The key of a label, an annotation or a taint. */
export const QUALIFIED_NAME = `^(${DNS_SUBDOMAIN}/)?${LABEL_PART}$`;
export const LABEL_VALUE = `^(${LABEL_PART})?$`;

/** Parses the JSON in which `--set` and environment variables pass maps and lists of maps. */
export function fromJson(value: unknown): unknown {
  if (typeof value !== 'string' || !/^\s*[[{]/.test(value)) return value;
  try {
    return JSON.parse(value);
  } catch (cause) {
    throw new Error('it starts like JSON, but is not valid JSON', { cause });
  }
}

/**
 * Converts a setting to a list. Accepts a list, a single value, or values that are separated by
 * commas or spaces.
 */
export function listOf(given: unknown): readonly unknown[] {
  const value = fromJson(given);
  return typeof value === 'string' ? value.split(/[\s,]+/).filter(Boolean) : [value].flat();
}

/**
 * Converts a YAML boolean or number to a string, because Kubernetes labels and similar values must
 * be strings.
 */
export const asString = (value: unknown): unknown =>
  typeof value === 'boolean' || typeof value === 'number' ? String(value) : value;

function pairOf(pair: string): readonly [string, string | undefined] {
  const [, key = pair, value] = /^(.*?)=(.*)$/s.exec(pair) ?? [];
  return [key.trim(), value];
}

/**
 * Matches the comma between two `KEY=VALUE` pairs. A comma that is not followed by `KEY=` is part
 * of a value.
 */
const NEXT_PAIR = /,(?=[^,=]+=)/;

function toMap(given: unknown): unknown {
  const value = fromJson(given);
  if (typeof value === 'string')
    return Object.fromEntries(value.split(NEXT_PAIR).filter(Boolean).map(pairOf));
  if (!isTree(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, asString(one)]));
}

/** Labels or annotations: a map, or `KEY=VALUE,KEY=VALUE`. */
export const stringMap = (
  kind: 'labels' | 'annotations',
  description: string,
): TUnsafe<Record<string, string>> =>
  Type.Unsafe<Record<string, string>>({
    type: 'object',
    propertyNames: { pattern: QUALIFIED_NAME },
    additionalProperties: { type: 'string', ...(kind === 'labels' && { pattern: LABEL_VALUE }) },
    default: {},
    expected: `a map of Kubernetes ${kind}, such as {example.com/key: value}`,
    normalize: toMap,
    platform: 'kubernetes',
    description,
  });
