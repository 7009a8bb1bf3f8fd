import { Problem } from '../../common/errors/problem.ts';
import { missingForPreload } from '../harness/preload.ts';
import type { Stage } from '../scenario.ts';
import { primaryOf, withSql } from '../stack/members.ts';
import type { Latency } from './latency.ts';
import { createLargeSchema } from './schema.ts';

/** The description of `--production` that reports print. */
export const CONDITIONS =
  'Production conditions: 1,000 connections with TLS, 2,000 tables, 2 ms more for a sync, 1 ms more for a round trip between members, and page reads of 1 ms, at most 3,000 a second.';

const APPLIED_MS = 600_000;

/** @throws Problem when this machine cannot emulate production conditions */
export function checkPrerequisites(): void {
  if (process.platform !== 'linux')
    throw new Problem(
      '--production requires Linux, because it preloads a library. Use a Linux machine, or omit --production.',
    );
  if (missingForPreload() !== undefined)
    throw new Problem(
      '--production requires a C23 compiler (cc) on PATH. Install one, such as GCC 16.',
      { code: 'PROGRAM_MISSING' },
    );
}

/**
 * Creates the large schema on a new stack. Latency is enabled last, so that the setup stays fast.
 */
export async function applyConditions(
  stage: Pick<Stage, 'stack' | 'own' | 'signal' | 'note'>,
  latency: Latency,
): Promise<void> {
  const { stack, own, signal, note } = stage;
  await stack.gateway();
  latency.checkLoadedBy((await stack.status()).processes);
  await withSql(stack, await primaryOf(stack, signal), (sql) => createLargeSchema(sql, stage));
  note('Waiting for the replicas to create the tables …');
  await stack.waitForHealth(APPLIED_MS, signal);
  // The new tables count as rebuilt, and a switchover would first wait for their comparison.
  note('Comparing the tables …');
  const comparison = await own?.run('verify');
  if (comparison?.code !== 0)
    throw new Problem(`holdfast verify failed: ${comparison?.stdout}${comparison?.stderr}`);
  latency.set({ syncMs: 2, roundTripMs: 1, readMs: 1 });
}
