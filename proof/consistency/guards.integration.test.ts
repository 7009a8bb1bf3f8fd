import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { ROOT } from '../../common/paths.ts';
import { slowTest } from '../../testing/tiers.ts';
import { GatewayBed, SHOP } from '../harness/gateway.ts';
import { SLOW, waitFor } from '../harness/wait.ts';
import {
  checkHistory,
  describeFinding,
  startSqlLoad,
  writeFailureReport,
  type Finding,
} from './index.ts';
import { assertPorcupineAgrees, skipWithoutGo } from './testing/porcupine.ts';

type Failover = (bed: GatewayBed) => Promise<void>;

const OPTIONS = { skip: skipWithoutGo, timeout: 1_800_000 };
/** A missing guard shows only if a failover interrupts the right operation. A test ends at the first. */
const MAX_ROUNDS = 40;
const SEED = 1;
const now = (): number => performance.now();

const kill: Failover = (bed) => bed.fail('SIGKILL');
const killDuringCommit: Failover = (bed) => bed.killDuringCommit(() => undefined);
const killWithLateGateway: Failover = async (bed) => {
  await bed.fail('SIGKILL', () => bed.gateways[1]?.kill('SIGSTOP'));
  await sleep(2000);
  bed.gateways[1]?.kill('SIGCONT');
};

/** Runs one round for each failover, and yields its findings. Porcupine checks each round too. */
async function* findingsOf(
  t: TestContext,
  removedGuard: string,
  failovers: readonly Failover[],
): AsyncGenerator<readonly Finding[]> {
  const bed = await GatewayBed.start();
  t.after(() => bed.stop());
  const { port, readPort } = bed;
  const endpoints = [0, 1].map((gateway) => ({
    ...SHOP,
    name: `gateway-${gateway}`,
    port,
    readPort,
    gateway,
  }));
  const env = {
    NODE_OPTIONS: `--import=${import.meta.resolve('./testing/unguarded-process.ts')}`,
    REMOVED_GUARD: removedGuard,
  };
  for (const { gateway } of endpoints) await bed.startGateway(gateway, env);
  const load = await startSqlLoad({ endpoints, seed: SEED, now, profile: 'steady' });
  async function work(): Promise<void> {
    for (const pauseMs of [0, 1500]) {
      const afterMs = now() + pauseMs;
      await waitFor(
        'writes',
        () => endpoints.every(({ name }) => load.lastWriteMs(name) > afterMs),
        SLOW,
      );
    }
  }
  try {
    for (const failover of failovers) {
      await bed.primary();
      load.startRound();
      await work();
      const fromMs = now();
      await failover(bed);
      const faults = [{ name: failover.name, fromMs, toMs: now(), workingEndpoints: [] }];
      await work();
      const history = await load.endRound();
      const findings = checkHistory(history);
      t.diagnostic(
        [
          `round ${history.round}: ${history.operations.length} operations`,
          ...findings.map(describeFinding),
        ].join('\n'),
      );
      const directory = join(ROOT, 'drill-reports/guards', removedGuard.replaceAll(' ', '-'));
      if (findings.length > 0)
        writeFailureReport(directory, { seed: SEED, history, faults, statuses: [], findings });
      await assertPorcupineAgrees([history.operations]);
      yield findings;
    }
  } finally {
    await load.stop();
  }
}

slowTest('with all guards, the failovers give no finding', OPTIONS, async (t) => {
  for await (const findings of findingsOf(t, 'none', [kill, killDuringCommit, killWithLateGateway]))
    assert.deepEqual(findings.map(describeFinding), []);
});

const CASES: readonly (readonly [guard: string, Failover, expected: RegExp])[] = [
  [
    'the commit count',
    killDuringCommit,
    /^(duplicated write|aborted read|unexpected error: Error 1062)/,
  ],
  ['the replay checksum', kill, /^wrong total/],
  ['the replay barrier', killWithLateGateway, /^lock held twice: .* row lock/],
  ['the check for named locks', kill, /^lock lost/],
];

for (const [guard, failover, expected] of CASES) {
  slowTest(`without ${guard}, the checker has a finding`, OPTIONS, async (t) => {
    for await (const findings of findingsOf(t, guard, Array<Failover>(MAX_ROUNDS).fill(failover)))
      if (findings.some((finding) => expected.test(describeFinding(finding)))) return;
    assert.fail(`No finding matched ${expected} in ${MAX_ROUNDS} failovers.`);
  });
}
