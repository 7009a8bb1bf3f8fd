import { whyRefused } from '../../../../common/config/mysql-options.ts';
import {
  BEHAVIOR,
  CAPACITIES,
  IMPLIED,
  IRRELEVANT,
  LIMITS,
  MINOR,
  POLICIES,
  ZERO_IS_UNLIMITED,
} from '../../../../common/mysql/known-variables.ts';
import type { Variables } from '../subject.ts';

export interface Difference {
  /**
   * `mysql.config` can remove a difference of the kinds `behavior` and `minor`, but not a `fixed`
   * one. A `restriction` need not be removed. The cluster has no variable for a `missing` one.
   */
  readonly kind: 'behavior' | 'minor' | 'fixed' | 'restriction' | 'missing';
  readonly name: string;
  /** The values on the source and on the cluster. */
  readonly there: string;
  readonly here: string;
}

/** Whether members can run with a value. holdfast's own sessions get it too. */
function isSafe(name: string, value: string): boolean {
  if (whyRefused(name, value) !== undefined) return false;
  if (name === 'init_connect') return setsOnlyDefaults(value);
  if (name === 'transaction_isolation') return /^(?:READ-COMMITTED|REPEATABLE-READ)$/i.test(value);
  return BEHAVIOR.includes(name) || MINOR.includes(name);
}

/** Whether SQL only assigns safe constants, so that it needs no privilege and has no secret. */
function setsOnlyDefaults(sql: string): boolean {
  const isHarmless = (assignment: string): boolean => {
    if (/^(?:NAMES '?\w+'?(?: COLLATE '?\w+'?)?|@\w+ ?= ?\d{1,4})$/i.test(assignment)) return true;
    const [, name = '', , value = ''] =
      /^(?:session |@@(?:session\.)?)?(\w+) ?= ?(['"]?)([\w,:+-]*)\2$/.exec(
        assignment.toLowerCase(),
      ) ?? [];
    if (/^(?:collation|character_set)_(?:client|connection|results)$/.test(name)) return true;
    // A named zone would lock out the account that loads the time zone tables.
    if (name === 'time_zone') return /^[+-]/.test(value);
    return name === 'group_concat_max_len' || isSafe(name, value);
  };
  return sql
    .split(/ ?; ?/)
    .filter(Boolean)
    .every(
      (one) =>
        /^SET /i.test(one) &&
        one
          .slice(4)
          .split(/ ?, ?(?=[^,]*=|NAMES )/i)
          .every(isHarmless),
    );
}

/** Removes what differs between versions or platforms without a difference in meaning. */
function normalized(name: string, value: string, other: string): string {
  if (name === 'optimizer_switch')
    return value
      .split(',')
      .filter((flag) => other.includes(flag.replace(/\w+$/, '')))
      .join();
  if (name === 'init_connect') return value.replaceAll(/\s+/g, ' ').trim();
  if (name === 'lower_case_table_names') return value.replace('2', '1');
  return value.replace(/^utf8(?=_|$)/, 'utf8mb3');
}

function kindOf(
  name: string,
  there: string,
  here: string | undefined,
): Difference['kind'] | undefined {
  if (POLICIES.test(name))
    return /^(?:OFF|0|)$/.test(there) || here === undefined ? undefined : 'restriction';
  if (IRRELEVANT.test(name)) return undefined;
  if (here === undefined) return /^(?:OFF|0|)$/.test(there) ? undefined : 'missing';
  if (LIMITS.includes(name)) {
    const size = (value: string): number =>
      value === '0' && ZERO_IS_UNLIMITED.includes(name) ? Infinity : Number(value);
    if (CAPACITIES.includes(name)) return size(there) > size(here) ? 'minor' : undefined;
    return size(there) > size(here) ? 'behavior' : 'restriction';
  }
  if (!isSafe(name, there)) return 'fixed';
  return MINOR.includes(name) ? 'minor' : 'behavior';
}

/** Compares all global variables of the source with the cluster's. */
export function differencesOf(source: Variables, cluster: Variables): readonly Difference[] {
  const implied = Object.entries(IMPLIED).filter(([name]) => name in cluster && !(name in source));
  return [...Object.entries(source), ...implied].flatMap(([name, value = '']) => {
    const own = cluster[name];
    const there = normalized(name, value, own ?? '');
    const here = own && normalized(name, own, value);
    const kind = there === here ? undefined : kindOf(name, there, here);
    return kind === undefined ? [] : { kind, name, there, here: here ?? '' };
  });
}
