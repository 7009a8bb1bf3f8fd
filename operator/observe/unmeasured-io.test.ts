import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PendingPages, PendingSteps } from './unmeasured-io.ts';

test('background I/O is timed only while nothing finishes', () => {
  const io = new PendingPages();
  assert.equal(io.lastingMs({ pending: 1, started: 10, pages: 5 }, 0), 0);
  assert.equal(io.lastingMs({ pending: 2, started: 11, pages: 5 }, 1000), 1000);
  assert.equal(io.lastingMs({ pending: 2, started: 12, pages: 6 }, 2000), 0, 'a page');
  assert.equal(io.lastingMs({ pending: 2, started: 90, pages: 6 }, 3000), 0, 'a sort file');
  assert.equal(io.lastingMs({ pending: 0, started: 90, pages: 6 }, 4000), 0, 'idle');
});

test('DDL in its commit is timed only after later commits have overtaken it', () => {
  const steps = new PendingSteps();
  const commits = [false, false, true, true, true, true, false, false];
  assert.deepEqual(
    commits.map((has, now) => steps.lastingMs([{ id: 'a', isCommitting: true }], has, now)),
    [0, 0, 0, 0, 0, 0, 1, 2],
  );
  assert.equal(steps.lastingMs([{ id: 'b', isCommitting: false }], false, 8), 0);
});
