import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { Job } from './jobs.ts';
import { schedule } from './schedule.ts';

const kinds = fc.array(fc.constantFrom('nothing', 'core', 'machine'), { maxLength: 20 });

test('every job runs once and within the limits, whichever ends first', () =>
  fc.assert(
    fc.property(
      kinds,
      fc.integer({ min: 1, max: 4 }),
      fc.scheduler(),
      async (all, width, order) => {
        const jobs = all.map((needs, index): Job => ({ name: `${index}`, argv: [], needs }));
        const running = new Set<Job>();
        const started: string[] = [];
        const count = (kind: string) => [...running].filter(({ needs }) => needs === kind).length;
        const run = async (job: Job) => {
          started.push(job.name);
          running.add(job);
          assert.ok(count('core') <= width);
          assert.ok(running.size <= (count('machine') > 0 || width === 1 ? 1 : width + 1));
          await order.schedule(Promise.resolve());
          running.delete(job);
        };
        await order.waitFor(schedule(jobs, width, run));
        assert.deepEqual(started.sort(), jobs.map(({ name }) => name).sort());
      },
    ),
  ));
