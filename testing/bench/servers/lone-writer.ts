import { primaryOf } from '../../../drills/stack/members.ts';
import type { Stack } from '../../../drills/stack/stack.ts';
import { connectApplication, loginTo } from './application.ts';
import { startStack } from './stack.ts';
import type { TestBed } from './test-bed.ts';

const HEALTH_MS = 60_000;

export interface LoneWriter {
  readonly stack: Stack;
  /** Inserts a row through the gateway. */
  readonly write: () => Promise<unknown>;
  /** Waits until the stack is healthy. */
  readonly primary: () => Promise<{ readonly name: string; readonly pid: number }>;
}

/** Starts a stack without the web tier and one client, which run until `servers` is disposed of. */
export async function startLoneWriter(
  testBed: TestBed,
  servers: AsyncDisposableStack,
): Promise<LoneWriter> {
  const { signal } = testBed;
  const settings = { HOLDFAST_DATABASE_ONLY: 'true' };
  const { stack } = servers.use(await startStack(testBed, { settings }));
  const sql = await connectApplication(await loginTo(stack, signal));
  servers.defer(() => sql.destroy());
  await sql.query('CREATE TABLE writes (id BIGINT AUTO_INCREMENT PRIMARY KEY)');
  return {
    stack,
    write: () => sql.query('INSERT INTO writes VALUES ()'),
    primary: async () => {
      await stack.waitForHealth(HEALTH_MS, signal);
      const name = await primaryOf(stack, signal);
      const found = await stack.process(name);
      if (found === null) throw new Error(`${name} is not running. Check its log.`);
      return { name, pid: found.pid };
    },
  };
}
