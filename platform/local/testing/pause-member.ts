import assert from 'node:assert/strict';
import { Clients } from '../../../testing/harness/clients.ts';
import type { TestStack } from '../../../testing/harness/test-stack.ts';

/**
 * Pauses the primary while the gateway's clients write, and read from both replicas.
 * @returns the member's name
 */
export async function pausePrimaryUnderLoad(stack: TestStack): Promise<string> {
  const uri = await stack.output('database', 'create', 'paused');
  const { gateway } = await stack.healthy();
  const member = await stack.primary();
  await stack.query('CREATE TABLE paused.written (id SERIAL PRIMARY KEY)');
  const reading = Object.assign(new URL(uri), { port: gateway?.readPort }).href;
  const errors: unknown[] = [];
  const pacing = { pauseMs: 20, onError: (error: unknown) => void errors.push(error) };
  await using clients = new Clients<true>();
  const writer = await stack.logIn({ uri });
  clients.add(pacing, () => writer.query('INSERT INTO written VALUES ()').then(() => true));
  for (let count = 0; count < 4; count += 1) {
    const reader = await stack.logIn({ uri: reading });
    clients.add(pacing, async () => void (await reader.query('SELECT 1')));
  }
  const output = await stack.output('pause', member);
  await writer.query('DO 1');
  await clients.stop();
  stack.disconnect();
  assert.match(output, new RegExp(`previously ${member}[^]*${member} is paused\\.`));
  assert.deepEqual(errors, []);
  const { primary } = (await stack.status()).operator ?? {};
  assert.deepEqual(await stack.query('SELECT COUNT(*) FROM paused.written', primary ?? ''), [
    String(clients.acknowledged.length),
  ]);
  await assertPaused(stack, member);
  return member;
}

export async function assertPaused(stack: TestStack, member: string): Promise<void> {
  const { pid, state } = await stack.processNamed(member);
  assert.deepEqual([pid, state], [null, 'stopped']);
  await assert.rejects(stack.connect(member));
  assert.match(await stack.output('status'), remedyFor(member));
}

export const remedyFor = (member: string): RegExp =>
  new RegExp(`${member} is paused for maintenance\\.[^]*?npx holdfast resume ${member}`);
