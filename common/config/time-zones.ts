import { createRequire } from 'node:module';
import type moment from 'moment-timezone';
import { nearest } from './suggest.ts';

const require = createRequire(import.meta.url);

/** The IANA time zone database. It is loaded on first use, because it is large and rarely needed. */
export const timeZones = (): typeof moment.tz => (require('moment-timezone') as typeof moment).tz;

/** Whether MySQL needs its time zone tables for a value of `default_time_zone`. */
export const isNamedZone = (value: string): boolean => !/^(?:system$|[+-])/i.test(value);

/** Why a name cannot be the default time zone; undefined when it can. Case is ignored, as in MySQL. */
export function whyUnknownZone(name: string): string | undefined {
  const names = timeZones().names();
  if (names.some((known) => known.toLowerCase() === name.toLowerCase())) return undefined;
  const example = nearest(name, names) ?? 'Europe/Berlin';
  return `unknown time zone: use an IANA name such as ${example}, or an offset such as '+01:00'`;
}
