import type { TestContext } from 'node:test';
import { Evictor } from '../evict/evictor.ts';

/** Lets clients block the appliers until the test ends, under this process's operators. */
export function suspendEviction(t: TestContext): void {
  t.mock.method(Evictor.prototype, 'poll', () => Promise.resolve());
}
