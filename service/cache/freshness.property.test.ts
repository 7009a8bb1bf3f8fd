import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Weakness } from './testing/mysql-model.ts';
import { play } from './testing/simulation.ts';

// Simulates three processes with the real Feed, Reader and Pages in virtual time, against models of
// MySQL and Redis with exaggerated faults. Each run (a "world") is determined by its seed.

const LIMIT = { timeout: 120_000 };
/** The number of simulation runs. Each lasts twenty virtual seconds. */
const WORLDS = Number(process.env['WORLDS'] ?? 25);

/** Events that must occur repeatedly, or the test would pass vacuously. */
const WANTED = [
  'read: cache',
  'read: replica',
  'read: primary',
  'read: may be old',
  'hit: memory',
  'hit: store',
  'frozen process',
  'other store',
  'another primary',
  'process cut off with its primary',
];

test(
  "a read reflects its client's own writes, and all other writes older than one second",
  LIMIT,
  async () => {
    const counts: Record<string, number> = {};
    for (let seed = 0; seed < WORLDS; seed += 1) {
      const ending = await play(seed);
      assert.deepEqual(ending.wrong, [], `world ${seed}`);
      for (const [what, count] of Object.entries(ending.counts))
        counts[what] = (counts[what] ?? 0) + count;
    }
    for (const what of WANTED)
      assert.ok((counts[what] ?? 0) >= 10, `${what}: ${counts[what] ?? 0} times`);
  },
);

/**
 * The bugs to inject. Each comes with a seed that is known to expose the bug, and the test tries
 * that seed first.
 */
const RULES: readonly (readonly [Weakness, number])[] = [
  ['gaps are forgotten', 2],
  ['position only after the changes', 11],
  ['position only before the changes', 1],
  ['commits under way are forgotten', 15],
  ['replicas do not wait', 0],
  ['deposed primaries are believed', 2],
];

for (const [weakness, first] of RULES) {
  test(`the check for stale cached reads detects an injected bug: ${weakness}`, LIMIT, async () => {
    for (let world = 0; world < WORLDS; world += 1) {
      if ((await play((first + world) % WORLDS, weakness)).wrong.length > 0) return;
    }
    assert.fail('no world showed an old page');
  });
}
