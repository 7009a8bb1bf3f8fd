import assert from 'node:assert/strict';
import { DiskFaults } from '../../drills/harness/disk-faults.ts';
import { STRICT, waitFor } from '../../drills/harness/wait.ts';
import { stateOf, waitUntilHealthy } from '../../testing/harness/cluster.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { value } from '../../testing/harness/replication.ts';
import { slowTest } from '../../testing/tiers.ts';
import { discardData } from '../act/repair/resolve-hold.ts';
import type { Operator } from '../operator.ts';
import { sameEverywhere } from './load.ts';

const disk = await DiskFaults.build(temporaryDirectory('clone-takeover-'));
// The members inherit the environment, so they must start after it is set.
Object.assign(process.env, disk.env);
const { cluster, operator, replicas } = await import('./shared-cluster.ts');

const primary = cluster.member(await waitUntilHealthy(operator));
const [donor, victim] = replicas(primary);

const until = (active: Operator, what: string, holds: () => boolean) =>
  waitFor(what, holds, { ...STRICT, timeoutMs: 60_000, why: () => stateOf(active) });

const showsProgress = (active: Operator) =>
  until(active, 'the progress of the clone', () =>
    new RegExp(`^cloning from ${donor.name}: [1-9]\\d* of \\d+ MB, \\d+\\.\\d MB/s`).test(
      active.loop.repairs.work.get(victim.name) ?? '',
    ),
  );

const reseedEvents = ({ context }: Operator): readonly string[] =>
  context.journal.events.map(({ code }) => code).filter((code) => code?.startsWith('RESEED_'));

async function cloneSession(): Promise<number> {
  using connection = await victim.connect('operator');
  return await value<number>(
    connection,
    "SELECT MAX(PID) FROM performance_schema.clone_status WHERE STATE = 'In Progress'",
  );
}

slowTest(
  'a CLONE finishes once, although its operator loses the locks and the next one is restarted',
  { timeout: 170_000 },
  async () => {
    await primary.run(
      'CREATE TABLE holdfast.ballast (id INT PRIMARY KEY, a LONGBLOB)',
      ...[1, 2, 3, 4].map((id) => `INSERT INTO holdfast.ballast VALUES (${id}, REPEAT('x', 1e7))`),
    );
    await sameEverywhere(cluster.members);
    await victim.run(
      'SET GLOBAL clone_max_concurrency = 1',
      'FLUSH LOCAL TABLES holdfast.ballast FOR EXPORT',
    );
    // MySQL's own throttle sets in too late for so little data.
    const slow = disk.add({
      member: victim.name,
      operations: ['write'],
      files: ['tables'],
      delayMs: 400,
    });
    await discardData(operator.context, victim.name);
    await showsProgress(operator);
    const session = await cloneSession();
    const second = cluster.operate('second', { mayTakeLocks: () => Promise.resolve(true) });
    await showsProgress(second);
    await operator.stop();
    await second.stop();
    const third = cluster.operate('third');
    await showsProgress(third);
    assert.equal(await cloneSession(), session);

    slow.remove();
    await until(third, 'the re-seed', () => reseedEvents(third).length > 0);
    await waitUntilHealthy(third, 60_000);
    await sameEverywhere(cluster.members);
    assert.deepEqual([operator, second, third].map(reseedEvents), [
      ['RESEED_STARTED'],
      [],
      ['RESEED_COMPLETED'],
    ]);
  },
);
