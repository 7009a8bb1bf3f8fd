import { DateTime, IANAZone } from 'luxon';

/** A time of day that recurs. */
export interface DailyTime {
  readonly hour: number;
  readonly minute: number;
  /** A name of the IANA time zone database. */
  readonly zone: string;
}

/**
 * Parses `02:30`, which is in UTC, or `02:30 Europe/Berlin`.
 * @throws RangeError whose message completes "SETTING: …"
 */
export function parseDailyTime(text: string): DailyTime {
  const [, hour, minute, zone = 'UTC'] =
    /^([01]?\d|2[0-3]):([0-5]\d)(?:\s+(\S+))?$/.exec(text.trim()) ?? [];
  if (hour === undefined)
    throw new RangeError('expected a time of day, such as "02:30" or "02:30 Europe/Berlin"');
  // Abbreviations such as CST are refused, because they have several meanings.
  if (!/^utc$|\//i.test(zone) || !IANAZone.isValidZone(zone))
    throw new RangeError('expected the time zone UTC, or one such as Europe/Berlin');
  return { hour: Number(hour), minute: Number(minute), zone };
}

/**
 * Returns the first occurrence after a time, both as Unix time in ms. A daylight saving change
 * neither skips nor repeats a day's occurrence.
 */
export function nextDailyTime({ hour, minute, zone }: DailyTime, after: number): number {
  const day = DateTime.fromMillis(after, { zone }).startOf('day');
  const onDay = (days: number): number => day.plus({ days }).set({ hour, minute }).toMillis();
  return onDay(0) > after ? onDay(0) : onDay(1);
}
