import { setTimeout as sleep } from 'node:timers/promises';
import { purgeBinlogs, replicaWiped } from '../faults/damaged-data.ts';
import { epochOf, primaryFault, promotedAfter, signalPrimary } from '../faults/failovers.ts';
import { endProcess, freeze, kill, switchover } from '../faults/processes.ts';
import { inSteps, type Steps } from '../faults/steps.ts';
import { named, primary, replica, restarted } from '../faults/victims.ts';
import type { Fault, Stage } from '../scenario.ts';
import { primaryOf, SYSBENCH_DATABASE, valueOn } from '../stack/members.ts';
import { startOltp, startOnlineDdl, withSession } from './application.ts';

export { install as prepareSysbench } from './application.ts';

const HEAL_MS = 180_000;
/**
 * The number of rows in the 200 MB transaction. Each has 1,000 random bytes, which binary log
 * compression cannot shrink.
 */
const LARGE_ROWS = 200_000;
/**
 * The delay between committing the large transaction and killing the primary. The delay is long
 * enough to notice if the commit itself causes a failover, and short enough that the replicas are
 * still applying the transaction.
 */
const AFTER_COMMIT_MS = 1000;

/** Commits 200 MB in one transaction. That alone must cause no failover. */
async function commitLargeTransaction(stage: Stage, steps: Steps, name: string): Promise<void> {
  const epoch = await epochOf(stage);
  steps.did(`A transaction of 200 MB began on ${name}.`);
  await withSession(stage, name, stage.signal, async (sql) => {
    await sql.query('CREATE TABLE large (id INT PRIMARY KEY, body VARBINARY(1000))');
    await sql.query(`SET cte_max_recursion_depth = ${LARGE_ROWS}`);
    await sql.query(`INSERT INTO large WITH RECURSIVE n (id) AS
      (SELECT 1 UNION ALL SELECT id + 1 FROM n WHERE id < ${LARGE_ROWS})
      SELECT id, RANDOM_BYTES(1000) FROM n`);
  }).catch((cause: unknown) => {
    throw new Error('The transaction of 200 MB failed although no fault was injected', { cause });
  });
  steps.saw('The transaction was committed.');
  await sleep(AFTER_COMMIT_MS, undefined, { signal: stage.signal });
  const operator = await stage.stack.operator();
  if (operator?.primary !== name || operator.epoch !== epoch) {
    throw new Error('The large transaction caused a failover.');
  }
}

const killedAfterLargeCommit: Fault = async (stage) => {
  const damage = await primaryFault(async (_stage, steps, victim) => {
    await commitLargeTransaction(stage, steps, victim.name);
    kill(victim, steps);
  })(stage);
  const name = await primaryOf(stage.stack, stage.signal);
  const count = `(SELECT COUNT(*) FROM ${SYSBENCH_DATABASE}.large)`;
  const rows = Number(await valueOn(stage.stack, name, count));
  if (rows === LARGE_ROWS) return damage;
  throw new Error(`${name} has ${rows} of the large transaction's ${LARGE_ROWS} rows.`);
};

const primaryFrozen: Fault = async (stage) => {
  const epoch = await epochOf(stage);
  return await freeze(primary, { meanwhile: [() => promotedAfter(stage, epoch)] })(stage);
};

/** Purges the binary logs and wipes a replica, which must then be cloned while DDL is running. */
const reseed: Fault = async (stage) => {
  await purgeBinlogs(stage, await primaryOf(stage.stack, stage.signal));
  return await replicaWiped(stage);
};

/** The faults, each with the number of promotions that it is expected to cause. */
const FAULTS: readonly (readonly [name: string, fault: Fault, promotions: 0 | 1])[] = [
  ['kill -9 of the primary', signalPrimary('SIGKILL'), 1],
  ['kill -9 of a replica', endProcess(replica, 'SIGKILL', [restarted]), 0],
  ['a switchover', switchover, 1],
  ['a frozen replica', freeze(replica, { forMs: 5000 }), 0],
  ['a frozen primary', primaryFrozen, 1],
  ['kill -9 of the operator', endProcess(named('operator'), 'SIGKILL', [restarted]), 0],
  ['SIGTERM to a replica', endProcess(replica, 'SIGTERM', [restarted]), 0],
  ['SIGTERM to the primary', signalPrimary('SIGTERM'), 1],
  ['kill -9 of the primary after a commit of 200 MB', killedAfterLargeCommit, 1],
  ["the loss of a replica's data, which is re-seeded", reseed, 0],
];

/**
 * Injects ten faults in sequence while sysbench and online DDL are running.
 * @throws Error if a client does not recover, or after an unexpected promotion
 */
export const tenFaults: Fault = inSteps(async (stage, steps) => {
  await using oltp = startOltp(stage);
  await using ddl = startOnlineDdl(stage);
  await Promise.all([oltp.progresses(), ddl.progresses()]);
  let expected = await epochOf(stage);
  for (const [index, [name, fault, promotions]] of FAULTS.entries()) {
    const title = `Fault ${index + 1} of ${FAULTS.length}: ${name}.`;
    stage.note(title);
    steps.did(title);
    const { evidence } = await fault(stage);
    await oltp.progresses();
    steps.saw(`sysbench resumed committing. (${evidence.join(' ')})`);
    await Promise.all([ddl.progresses(), stage.stack.waitForHealth(HEAL_MS, stage.signal)]);
    expected += promotions;
    await checkEpoch(stage, expected, name);
  }
  steps.did(
    `sysbench committed ${oltp.count} transactions, concurrently with ${ddl.count} ALTER TABLE statements.`,
  );
});

async function checkEpoch(stage: Stage, expected: number, fault: string): Promise<void> {
  const epoch = await epochOf(stage);
  if (epoch === expected) return;
  throw new Error(
    `After ${fault} the epoch is ${epoch} instead of ${expected}: a failover was ` +
      "unnecessary or had to be repeated. The operator's log has the reason.",
  );
}
