import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { ROOT } from '../../common/paths.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { GatewayBed, SHOP } from '../../testing/harness/gateway.ts';
import { slowTest } from '../../testing/tiers.ts';
import { Network } from '../chaos/network.ts';
import { startCli } from '../harness/cli.ts';
import { SLOW, waitFor } from '../harness/wait.ts';
import {
  checkHistory,
  describeFinding,
  startSqlLoad,
  writeFailureReport,
  type Finding,
} from './index.ts';
import type { FailureReport } from './report/timeline.ts';
import { assertPorcupineAgrees, skipWithoutGo } from './testing/porcupine.ts';

type Failover = (bed: GatewayBed) => Promise<void>;

const OPTIONS = { skip: skipWithoutGo, timeout: 1_800_000 };
/** A missing guard shows only if a failover interrupts the right operation. A test ends at the first. */
const MAX_ROUNDS = 40;
const SEED = 1;
const now = (): number => performance.now();

const without = (guard: string): Record<string, string> => ({
  NODE_OPTIONS: `--import=${import.meta.resolve('./testing/unguarded-process.ts')}`,
  REMOVED_GUARD: guard,
});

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
  for (const { gateway } of endpoints) await bed.startGateway(gateway, without(removedGuard));
  const load = await startSqlLoad({ endpoints, seed: SEED, now });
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

slowTest('without the epoch lease, chaos finds a split brain', OPTIONS, async (t) => {
  const missing = Network.missingPrerequisite();
  if (missing !== undefined) return t.skip(`needs ${missing}`);
  const [out, TMPDIR] = [temporaryDirectory('holdfast-chaos-'), temporaryDirectory('hf-')];
  const args = ['chaos', '--sql-only', '--seed=4', '--round=6', '--out', out];
  const { child, ended } = startCli(args, { ...without('the epoch lease'), TMPDIR });
  t.after(() => child.kill('SIGTERM'));
  const { stderr } = await ended;
  // If the generator changes, choose another round that cuts off the primary with one gateway.
  assert.match(stderr, /^round 6, cut primary .*gateway-.*: FAILED$/m);
  const file = join(out, readdirSync(out)[0] ?? '', 'report.json');
  const { history, findings } = JSON.parse(readFileSync(file, 'utf8')) as FailureReport;
  t.diagnostic(findings.map(describeFinding).join('\n'));
  assert.ok(
    findings.some(({ kind }) => kind === 'not linearizable'),
    stderr,
  );
  await assertPorcupineAgrees([history.operations]);
});
