import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { type RunningCli, stdoutOf } from '../../drills/harness/cli.ts';
import { startPlainServer } from '../harness/stock-server.ts';
import {
  copying,
  decided,
  fenced,
  following,
  GATE,
  type Hold,
  STEP_TO,
  verifying,
} from './fixtures/holds.ts';
import { STACK_OPTIONS, startStack, TestBed } from './fixtures/test-bed.ts';
import type { Side } from './fixtures/writers.ts';

const [stack, source] = await Promise.all([startStack(), startPlainServer({ gtids: false })]);
after(source[Symbol.asyncDispose]);

const KILLS: Record<string, (command: RunningCli, primary: string) => unknown> = {
  primary: (_command, primary) => stack.signal(primary, 'SIGKILL'),
  stack: () => stack.kill(),
  command: ({ child }) => child.kill('SIGKILL'),
  follower: () => stack.signal('follower', 'SIGKILL'),
  source: () => source.process.kill('SIGKILL').then(source.start),
};

interface Phase {
  readonly name: string;
  readonly hold: Hold;
  /**
   * Which server (the source or the cluster) must accept writes once the migration has recovered
   * from a kill in this phase.
   */
  readonly side: Side;
  /** The side that accepts writes if the kill aborts the cutover. Unset if no abort is allowed. */
  readonly orElse?: Side;
}

const PHASES: readonly Phase[] = [
  { name: 'copying', hold: copying, side: 'source' },
  { name: 'following', hold: following('cluster'), side: 'source' },
  { name: 'verifying', hold: verifying, side: 'source' },
  { name: 'cutover, fenced', hold: fenced('cluster'), side: 'cluster', orElse: 'source' },
  { name: 'following in reverse', hold: following('source'), side: 'cluster' },
  { name: 'back, fenced', hold: fenced('source'), side: 'source', orElse: 'cluster' },
  { name: 'cutover, decided', hold: decided('cluster'), side: 'cluster' },
  { name: 'back, decided', hold: decided('source'), side: 'source' },
];

async function killAt(bed: TestBed, hold: Hold, victim: string): Promise<RunningCli> {
  const primary = await stack.primary();
  using locks = new DisposableStack();
  const command = await hold(bed, locks);
  assert.equal(command.child.exitCode, null, command.output());
  await KILLS[victim]?.(command, primary);
  return command;
}

/**
 * Waits until the migration has resumed by itself.
 * @returns which server accepts writes: the source or the cluster. This is read from the
 * migration's row in MySQL, because the status output may not show a recent cutover yet.
 */
async function untilResumed(): Promise<Side> {
  const { migration } = await stack.until('the migration to resume', (now) => {
    if (now.migration?.broken) return true;
    return now.operation?.outcome !== null && (now.migration?.lagSeconds ?? Infinity) < 1;
  });
  assert.equal(migration?.broken, null);
  await stack.healthy();
  const [phase = ''] = await stack.query("SELECT value->>'$.phase' FROM holdfast_follow.migration");
  assert.match(phase, /^(following|promoted)$/);
  return phase === 'promoted' ? 'cluster' : 'source';
}

for (const victim of Object.keys(KILLS)) {
  test(
    `no write is lost or duplicated when the ${victim} is killed in each phase of a migration`,
    { timeout: 1_200_000 },
    async (t) => {
      await using bed = await TestBed.create(stack, source, `kill_${victim}`);
      await source.sql(`USE ${bed.database}; ${GATE}`);
      await bed.grant('--way-back');
      // Drop the account, whose global privileges would let it write to the next test's database.
      t.after(() => source.sql(`DROP USER move_${bed.database}`));
      await using writers = bed.startWriters();
      await writers.untilAccepted('source');

      for (const { name, hold, side, orElse } of PHASES) {
        t.diagnostic(name);
        const command = await killAt(bed, hold, victim);
        const { stderr } = await command.ended;
        if (victim === 'stack') await stack.start(...STACK_OPTIONS);
        else if (victim !== 'command' && !(orElse && stderr.includes('aborted')))
          await stdoutOf(command);
        const open = await untilResumed();
        if (open !== side) t.diagnostic(stderr);
        if (open === orElse) {
          await writers.untilAccepted(orElse);
          await bed.migrate(STEP_TO[side], '--yes');
        }
        await writers.untilAccepted(side);
      }

      await writers.stop();
      assert.deepEqual(writers.turns, ['source', 'cluster', 'source', 'cluster', 'source']);
      await bed.untilEqual();
      using root = await bed.root('source');
      await writers.assertKept(root);
      t.diagnostic(`${writers.acknowledged.length} acknowledged writes`);
    },
  );
}

test('after Ctrl-C, migrate start says that the migration continues, and running the command again resumes waiting for that migration', async () => {
  await using bed = await TestBed.create(stack, source, 'interrupted');
  await source.sql(`USE ${bed.database}; ${GATE}`);
  await bed.grant();
  using locks = new DisposableStack();
  const { child, ended } = await copying(bed, locks);
  child.kill('SIGINT');
  assert.match((await ended).stdout, /The migration continues/);
  locks.dispose();
  assert.match(await bed.migrate('start'), /has caught up/);
  await bed.untilEqual();
});
