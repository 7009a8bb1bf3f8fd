import { type DailyTime, nextDailyTime } from '../../../common/values/daily-time.ts';

const DAY_MS = 24 * 3600 * 1000;

/**
 * Whether the daily full backup is due. One that was missed stays due. Times are Unix time in ms.
 * @param schedule undefined for 24 hours after the last backup
 */
export function isCopyDue(schedule: DailyTime | undefined, takenAt: number, now: number): boolean {
  // An incorrect clock may have dated the last backup in the future.
  if (takenAt - now >= DAY_MS) return true;
  return now >= (schedule === undefined ? takenAt + DAY_MS : nextDailyTime(schedule, takenAt));
}
