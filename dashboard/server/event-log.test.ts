import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Step } from '../protocol.ts';
import { part } from '../testing/part.ts';
import { EventLog } from './event-log.ts';
import type { FailoverStep } from './steps.ts';

const PRIMARY = part('mysql-0', 'primary');

/** Step times from a real failover, in which two pairs of steps have the same timestamp. */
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

/** Feeds the result of one operator poll to the event log. Returns the steps that were new. */
function feed(eventLog: EventLog, steps: readonly FailoverStep[]): readonly Step[] {
  return steps.flatMap((one) => {
    if (!eventLog.isNew(one)) return [];
    eventLog.step(one);
    return [one.step];
  });
}

test('reports each failover step exactly once, even if timestamps are equal', () => {
  const eventLog = new EventLog(() => undefined);
  const steps = failoverAt(1000);
  assert.deepEqual(feed(eventLog, steps.slice(0, 4)), ['notice', 'fence', 'elect', 'promote']);
  assert.deepEqual(feed(eventLog, steps), ['release']);
  assert.deepEqual(feed(eventLog, steps), []);
  assert.equal(feed(eventLog, [...steps, ...failoverAt(2000)]).length, 5);
});

test("a failover that ends while no dashboard is open is not logged, and does not inflate the next failover's logged duration", () => {
  const eventLog = new EventLog(() => undefined);
  eventLog.fault(PRIMARY, 'kill', 1000);
  feed(eventLog, failoverAt(1000).slice(0, 1));
  eventLog.resume();
  assert.deepEqual(feed(eventLog, [...failoverAt(1000), ...failoverAt(2000)]), []);
  feed(eventLog, failoverAt(Date.now() + 1000));
  assert.equal(eventLog.said.at(-1)?.text, 'mysql-1 took over after 26 ms');
});

test('an earlier short freeze of the primary is not counted in the logged duration of the next failover', () => {
  const eventLog = new EventLog(() => undefined);
  eventLog.fault(PRIMARY, 'freeze', 1000);
  eventLog.part(PRIMARY, 1400);
  feed(eventLog, failoverAt(60_000));
  assert.equal(eventLog.said.at(-1)?.text, 'mysql-1 took over after 26 ms');
});
