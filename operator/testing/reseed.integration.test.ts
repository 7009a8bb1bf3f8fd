import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { USERS } from '../../common/names.ts';
import { freePorts } from '../../drills/harness/ports.ts';
import { STRICT, waitFor } from '../../drills/harness/wait.ts';
import { Link } from '../../platform/local/links/link.ts';
import { lastPrimaryOf, waitUntilHealthy, writeInto } from '../../testing/harness/cluster.ts';
import { controlOf } from '../act/context.ts';
import { discardData } from '../act/repair/resolve-hold.ts';
import { clone } from '../mysql/clone.ts';
import { CLOCK } from '../operator.ts';
import {
  cluster,
  nothingLost,
  observed,
  operator,
  replicas,
  runningLoad,
  watchEvents,
  within,
} from './shared-cluster.ts';

const LIMIT = { timeout: 170_000 };

const primary = cluster.member(await waitUntilHealthy(operator));
const [other, victim] = replicas(primary);

const reseeds = () => operator.context.journal.events.filter((e) => e.code === 'RESEED_COMPLETED');

/**
 * Writes an errant transaction on the replica `victim`, and waits for its re-seed.
 * @returns the name of the member that it was cloned from
 */
async function reseedVictim(): Promise<string | undefined> {
  const earlier = reseeds().length;
  await writeInto(victim, 'CREATE DATABASE errant');
  await within(90_000, 'the re-seed', () => reseeds().length > earlier);
  await waitUntilHealthy(operator, 60_000);
  return /from (\S+) in/.exec(reseeds().at(-1)?.text ?? '')?.[1];
}

test('a re-seed disconnects readers before it drops their tables', LIMIT, async () => {
  using reader = await victim.connect('service', { port: 'normal' });
  const earlier = reseeds().length;
  const read = (): Promise<unknown> => reader.query('SELECT * FROM holdfast_operator.epoch');
  await read();
  await discardData(operator.context, victim.name);
  await assert.rejects(async () => {
    for (;;) await read();
  }, /closed|interrupted|ECONNRESET|EPIPE/);
  await within(90_000, 'the re-seed', () => reseeds().length > earlier);
  await waitUntilHealthy(operator, 60_000);
});

test(
  'a re-seed under load uses the other replica as the donor, even though that replica lags',
  LIMIT,
  async () => {
    const load = await runningLoad();
    // Delay the replica, so that its applier always has a backlog, as on a busy cluster.
    const delay = (seconds: number) =>
      other.run(
        "STOP REPLICA SQL_THREAD FOR CHANNEL ''",
        `CHANGE REPLICATION SOURCE TO SOURCE_DELAY = ${seconds} FOR CHANNEL ''`,
        "START REPLICA SQL_THREAD FOR CHANNEL ''",
      );
    await delay(1);
    assert.equal(await reseedVictim(), other.name);
    await delay(0);
    await load.more();
    await nothingLost(load);
    assert.equal(lastPrimaryOf(operator), primary.name);
  },
);

test(
  'a re-seed uses the primary as the donor while the other replica is serving another clone',
  LIMIT,
  async () => {
    const [port = 0] = await freePorts(1);
    const link = await Link.open(port, other.port);
    const backup = await primary.connect('operator');
    await backup.query(
      'SET GLOBAL clone_max_data_bandwidth = 1, GLOBAL clone_valid_donor_list = ?',
      [`${other.host}:${port}`],
    );
    const login = [USERS.replication, other.host, port, cluster.passwords['replication']];
    const directory = join(primary.directory.root, 'copy');
    const copied = backup
      .query('CLONE INSTANCE FROM ?@?:? IDENTIFIED BY ? DATA DIRECTORY = ?', [...login, directory])
      .catch(() => undefined);
    // Stall the backup's clone by cutting its network link, so that the donor stays busy. Otherwise
    // the clone could finish before the re-seed begins, even at the lowest bandwidth.
    const progress = await primary.connect('operator');
    await waitFor(
      'the first data of the clone',
      async () => {
        const [rows] = await progress.query(
          'SELECT 1 FROM performance_schema.clone_progress WHERE DATA',
        );
        return Array.isArray(rows) && rows.length > 0;
      },
      STRICT,
    );
    link.cut();
    assert.equal(await reseedVictim(), primary.name);
    await primary.run(`KILL ${backup.threadId}`);
    await link.close();
    await copied;
  },
);

test(
  "the operator postpones a re-seed whose CLONE would fail with every donor, and leaves the member's data intact meanwhile",
  LIMIT,
  async () => {
    const events = watchEvents();
    await victim.run('SET GLOBAL collation_server = utf8mb4_bin');
    await writeInto(victim, 'CREATE DATABASE errant');
    await within(60_000, 'the refusal', () => /would fail.*collation_server/.test(events()));
    assert.doesNotMatch(events(), /Re-seeding|restarted/);
    assert.equal(observed(victim).status?.promise?.own, true);
    await victim.run('SET GLOBAL collation_server = utf8mb4_0900_ai_ci');
    await within(90_000, 'the re-seed', () => events().includes('was re-seeded'));
    await waitUntilHealthy(operator, 60_000);
  },
);

test('a re-seed uses the primary as the donor once XA transactions are in use', LIMIT, async () => {
  await primary.run("XA START 'x'", "XA END 'x'", "XA ROLLBACK 'x'");
  assert.equal(await reseedVictim(), primary.name);
});

test('a clone that makes no progress is killed', LIMIT, async (t) => {
  const control = controlOf(operator.context, victim.name);
  await operator.context.platform.recordPause(true);
  // A slow link keeps the clone running. So small a one can finish despite MySQL's own throttling.
  const [port = 0] = await freePorts(1);
  const link = await Link.open(port, other.port);
  t.after(() => link.close());
  link.expose({ delayMs: 100, lost: 0 });
  const reports: string[] = [];
  const reporting = { clock: CLOCK, report: (text: string) => reports.push(text), stalledMs: 3000 };
  const failed = assert.rejects(
    clone(control, { host: other.host, port }, reporting),
    /made no progress after \d+ MB/,
  );
  await waitFor('some progress', () => reports.some((text) => /^[1-9]/.test(text)), STRICT);
  await other.freeze();
  await failed;
  await other.thaw();
});
