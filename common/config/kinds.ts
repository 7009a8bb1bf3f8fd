import {
  Type,
  type TInteger,
  type TObject,
  type TProperties,
  type TSchema,
  type TString,
  type TUnsafe,
} from '@sinclair/typebox';
import { QUANTITY } from './quantity.ts';

/* Builders for the setting types used in schema.ts. */

/** Where holdfast runs. */
export type Platform = 'local' | 'kubernetes';

/** A setting's metadata, in addition to its type and default. */
export interface Annotations {
  /** Shown in the reference documentation and in editors. It includes the unit. */
  readonly description: string;
  /** Restricts the setting to one platform. Settings inherit this from their section. */
  readonly platform?: Platform;
  /** The setting's default on a local stack, if different from the default on Kubernetes. */
  readonly localDefault?: number;
  /**
   * A second, shorter environment variable name for the setting. Only a local stack accepts this
   * name.
   */
  readonly variable?: string;
  /** The value is never printed, and is not accepted from a YAML file. */
  readonly secret?: true;
  /** Changing the setting requires a restart. `holdfast reload` does not apply it. */
  readonly needsRestart?: true;
}

/** A node of the schema. */
export interface Node extends TSchema, Partial<Omit<Annotations, 'description'>> {
  readonly properties?: Readonly<Record<string, Node>>;
  /** Describes the valid values. It completes the error message "expected …". */
  readonly expected?: string;
  /**
   * Converts user input to its canonical form before validation.
   * @throws Error with the reason if the input is invalid
   */
  readonly normalize?: (value: unknown) => unknown;
}

/** A group of settings. */
export const section = <P extends TProperties>(properties: P, platform?: Platform): TObject<P> =>
  Type.Object(properties, { additionalProperties: false, ...(platform && { platform }) });

/** Converts a number from a TypeScript caller, such as `cpu: 1`, to a string. */
const asText = (value: unknown): unknown => (typeof value === 'number' ? String(value) : value);

/** A string, which may have to match a pattern. */
export const text = (
  value: string,
  options: Annotations & Pick<Node, 'expected' | 'normalize'> & { readonly pattern?: string },
): TString => Type.String({ default: value, normalize: asText, ...options });

/** An integer in a closed range. */
export const integer = (
  value: number,
  [minimum, maximum]: readonly [number, number],
  options: Annotations,
): TInteger =>
  Type.Integer({
    default: value,
    minimum,
    maximum,
    expected: `an integer from ${minimum} to ${maximum}`,
    normalize: toInteger,
    ...options,
  });

function toInteger(value: unknown): unknown {
  if (typeof value !== 'string') return value;
  const digits = value.trim();
  // Reject "1,000" and "1.000": each means 1 in some locales and 1000 in others.
  const isInteger = /^(?:[+-]?\d+(?:_\d{3})*(?:\.0)?(?:e\d+)?|0x[\da-f]+|0o[0-7]+)$/i.test(digits);
  return isInteger ? Number(digits.replaceAll('_', '')) : value;
}

/** Builds a boolean setting. Besides true/false, it accepts yes/no, on/off and 1/0. */
export const flag = (value: boolean, options: Annotations): TUnsafe<boolean> =>
  Type.Unsafe<boolean>({
    type: 'boolean',
    default: value,
    expected: 'true or false',
    normalize: toBoolean,
    ...options,
  });

function toBoolean(value: unknown): unknown {
  const word = String(value).trim().toLowerCase();
  if (['true', 'yes', 'on', '1'].includes(word)) return true;
  return ['false', 'no', 'off', '0'].includes(word) ? false : value;
}

/** An enum setting, matched case-insensitively. */
export const choice = <const W extends string>(
  value: NoInfer<W>,
  words: readonly W[],
  options: Annotations,
): TUnsafe<W> =>
  Type.Unsafe<W>({
    type: 'string',
    enum: words,
    default: value,
    expected: `one of ${words.join(', ')}`,
    normalize: (given: unknown) =>
      words.find(
        (word) => typeof given === 'string' && word.toLowerCase() === given.trim().toLowerCase(),
      ) ?? given,
    ...options,
  });

export const quantity = (value: string, description: string): TString =>
  text(value, {
    description,
    pattern: QUANTITY,
    expected: `a Kubernetes quantity such as ${value}`,
  });

export const objectName = (kind: string, description: string, platform?: Platform): TString =>
  text('', {
    description,
    ...(platform && { platform }),
    pattern: '^([a-z0-9][a-z0-9.-]*)?$',
    expected: `the name of a ${kind}`,
  });

/**
 * Builds a container's CPU and memory settings. There is no CPU limit, because a throttled operator
 * could fail to renew its leader Lease. A busy node divides its CPU in proportion to the pods' CPU
 * requests. MySQL therefore gets the largest request, so that writes continue while other pods
 * start.
 */
export const resources = (
  container: string,
  cpu: string,
  memory: string,
): TObject<{ cpu: TString; memory: TString }> =>
  section(
    {
      cpu: quantity(cpu, `CPU request of ${container}.`),
      memory: quantity(memory, `Memory request and limit of ${container}.`),
    },
    'kubernetes',
  );

/** A validation error of one setting. */
export type Violation = readonly [path: string, reason: string];
