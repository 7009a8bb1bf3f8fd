import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { TestStack } from '../fixtures/stack.ts';
import { checkOut, requiring } from '../releases/release.ts';
import { slowTest } from '../tiers.ts';
import { buildAged } from './cluster.ts';
import { operate } from './operations.ts';

const RELEASE_0_5_0 = 'ba9cf0ad';
const TIMEOUT_MS = 900_000;

async function buildAndOperate(t: TestContext, main?: string): Promise<void> {
  const stack = await TestStack.create();
  t.after(stack.discard);
  await buildAged(stack, t.signal, main);
  await operate(t, stack);
}

slowTest('an installation works after a year', { timeout: TIMEOUT_MS }, (t) => buildAndOperate(t));

slowTest(
  'an installation works after a year on release 0.5.0',
  { ...requiring(RELEASE_0_5_0), timeout: TIMEOUT_MS },
  async (t) => buildAndOperate(t, join(await checkOut(RELEASE_0_5_0), 'cli/main.ts')),
);
