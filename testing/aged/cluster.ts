import { join } from 'node:path';
import { untilPrinted } from '../../drills/harness/cli.ts';
import type { TestStack } from '../fixtures/stack.ts';
import { ageBackups } from './backups.ts';
import { ageFiles } from './files.ts';
import { ageMembers, rotateBinlogs } from './members.ts';

/**
 * Builds the state of an installation that has run for a year, with a database `shop` and backups.
 * The stack must be new, and is left stopped.
 * @param main the CLI of the release that creates and runs it; default: this checkout's
 */
export async function buildAged(
  stack: TestStack,
  signal: AbortSignal,
  main?: string,
): Promise<void> {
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
