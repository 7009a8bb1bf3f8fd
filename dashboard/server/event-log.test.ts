import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Step } from '../protocol.ts';
import { part } from '../testing/part.ts';
import { EventLog } from './event-log.ts';
import type { FailoverStep } from './steps.ts';

const PRIMARY = part('mysql-0', 'primary');

/** The times of a real failover: twice, two steps share a millisecond. */
const failoverAt = (start: number): readonly FailoverStep[] =>
  (
    [
      ['notice', 0],
      ['fence', 15],
      ['elect', 15],
      ['promote', 26],
      ['release', 26],
    ] as const
  ).map(([step, ms]) => ({ step, at: start + ms, members: ['mysql-1'], text: '' }));

/** Gives the event log one answer of the operator. Returns the steps that were new. */
function hear(eventLog: EventLog, steps: readonly FailoverStep[]): readonly Step[] {
  return steps.flatMap((one) => {
    if (!eventLog.isNew(one)) return [];
    eventLog.step(one);
    return [one.step];
  });
}

test('steps of the same millisecond are all told, each once', () => {
  const eventLog = new EventLog(() => undefined);
  const steps = failoverAt(1000);
  assert.deepEqual(hear(eventLog, steps.slice(0, 4)), ['notice', 'fence', 'elect', 'promote']);
  assert.deepEqual(hear(eventLog, steps), ['release']);
  assert.deepEqual(hear(eventLog, steps), []);
  assert.equal(hear(eventLog, [...steps, ...failoverAt(2000)]).length, 5);
});

test('a failover that nobody watched is not told, and does not lengthen the next one', () => {
  const eventLog = new EventLog(() => undefined);
  eventLog.fault(PRIMARY, 'kill', 1000);
  hear(eventLog, failoverAt(1000).slice(0, 1));
  eventLog.resume();
  assert.deepEqual(hear(eventLog, [...failoverAt(1000), ...failoverAt(2000)]), []);
  hear(eventLog, failoverAt(Date.now() + 1000));
  assert.equal(eventLog.said.at(-1)?.text, 'mysql-1 took over after 26 ms');
});

test('a short freeze of the primary does not lengthen the next failover', () => {
  const eventLog = new EventLog(() => undefined);
  eventLog.fault(PRIMARY, 'freeze', 1000);
  eventLog.part(PRIMARY, 1400);
  hear(eventLog, failoverAt(60_000));
  assert.equal(eventLog.said.at(-1)?.text, 'mysql-1 took over after 26 ms');
});
