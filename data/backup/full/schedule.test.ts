import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseDailyTime } from '../../../common/values/daily-time.ts';
import { isCopyDue } from './schedule.ts';

/** Polls every minute. @returns the times of the three backups after `first` */
function backupsAfter(first: string, schedule?: string): readonly string[] {
  const daily = schedule === undefined ? undefined : parseDailyTime(schedule);
  const times = [Date.parse(first)];
  for (let now = times[0]; times.length < 4; now += 60_000)
    if (isCopyDue(daily, times.at(-1), now)) times.push(now);
  return times.slice(1).map((time) => new Date(time).toISOString().slice(5, 16));
}

test('without a schedule, a full backup follows 24 hours after the last', () => {
  assert.deepEqual(backupsAfter('2027-01-09T14:07Z'), [
    '01-10T14:07',
    '01-11T14:07',
    '01-12T14:07',
  ]);
});

test('a scheduled backup is taken once a night, also when daylight saving time skips or repeats its time', () => {
  assert.deepEqual(backupsAfter('2027-03-26T14:07Z', '2:30 Europe/Berlin'), [
    '03-27T01:30',
    '03-28T01:30',
    '03-29T00:30',
  ]);
  assert.deepEqual(backupsAfter('2027-10-29T14:07Z', '02:30 Europe/Berlin'), [
    '10-30T00:30',
    '10-31T00:30',
    '11-01T01:30',
  ]);
});

test('a backup is due after a missed night, and if the last one is dated in the future', () => {
  const [schedule, now] = [parseDailyTime('02:30'), Date.parse('2027-01-09T09:00Z')];
  assert.equal(isCopyDue(schedule, Date.parse('2027-01-08T23:00Z'), now), true);
  assert.equal(isCopyDue(schedule, Date.parse('2027-01-09T02:31Z'), now), false);
  assert.equal(isCopyDue(schedule, Date.parse('2028-01-09T02:31Z'), now), true);
});

test('refuses an impossible time, a cron expression and an ambiguous zone', () => {
  for (const text of ['24:00', '2:60', '2', '30 2 * * *'])
    assert.throws(() => parseDailyTime(text), /expected a time of day/);
  for (const text of ['2:30 CST', '2:30 Europe/Berlim', '2:30 pm'])
    assert.throws(() => parseDailyTime(text), /expected the time zone/);
});
