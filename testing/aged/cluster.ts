import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { untilPrinted } from '../../drills/harness/cli.ts';
import { TestStack } from '../harness/test-stack.ts';
import { ageBackups } from './backups.ts';
import { ageFiles } from './files.ts';
import { ageMembers, rotateBinlogs } from './members.ts';
import { operate } from './operations.ts';

export const TIMEOUT_MS = 900_000;

/**
 * Builds the state of an installation that has run for a year, with a database `shop` and backups.
 * The stack must be new, and is left stopped.
 * @param main the CLI of the release that creates and runs it; default: this checkout's
 */
async function buildAged(stack: TestStack, signal: AbortSignal, main?: string): Promise<void> {
  const { dataDir } = stack;
  const start = async (): Promise<void> => {
    await untilPrinted(stack.launch([], main), /^Dashboard/m);
    await stack.healthy();
  };

  await start();
  await stack.output('database', 'create', 'shop');
  await rotateBinlogs(stack);
  await stack.assertEverywhere('SELECT 1', ['1']);
  await stack.stop();
  await ageMembers(dataDir, signal);

  stack.env['BACKUP_REPOSITORY'] = join(dataDir, '..', 'repository');
  await start();
  await stack.until('a full backup', ({ backup }) => typeof backup?.provenAt === 'string');
  await stack.stop();
  await ageBackups(dataDir, signal);
  await ageFiles(dataDir, stack.config);
}

/** Ages an installation with {@link buildAged}, and then operates it with this checkout. */
export async function buildAndOperate(t: TestContext, main?: string): Promise<void> {
  const stack = await TestStack.create();
  t.after(stack.discard);
  await buildAged(stack, t.signal, main);
  await operate(t, stack);
}
