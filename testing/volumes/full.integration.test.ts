import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { createConnection } from 'mysql2';
import { startDump } from '../../common/binlog/dump-packets.ts';
import { dumpRequest } from '../../common/binlog/dump-request.ts';
import { EMPTY_GTID_SET } from '../../common/gtid/set.ts';
import { USERS } from '../../common/names.ts';
import { reserveFiles } from '../../common/servers/mysql/reserve.ts';
import { SLOW, waitFor } from '../../drills/harness/wait.ts';
import { portsFrom } from '../../platform/local/stack/layout.ts';
import { slowTest } from '../tiers.ts';
import { MEMBERS, OPTIONS, SmallVolumes } from './fixtures/small-volumes.ts';

const hasReserves = ({ stack }: SmallVolumes): Promise<unknown> =>
  waitFor(
    'the reserves',
    () => MEMBERS.flatMap((name) => reserveFiles(join(stack.dataDir, name))).every(existsSync),
    SLOW,
  );

/** Writes binary logs that the paused operator does not purge, and leaves no byte on the volumes. */
async function fillWhilePaused(bed: SmallVolumes, members: readonly string[]): Promise<void> {
  await hasReserves(bed);
  await bed.stack.output('pause');
  while (MEMBERS.every((name) => bed.space(name).free > 40 * 2 ** 20)) await bed.update();
  // A replica that is still applying would exit and release its reserve, instead of staying full.
  await bed.assertReplicated();
  for (const name of members) await bed.disks.fillBesideReserve(name);
}

slowTest(
  'two full replicas are named as the cause, and recover by themselves',
  OPTIONS,
  async (t) => {
    const bed = await SmallVolumes.start(t);
    const { stack } = bed;
    const primary = await stack.primary();
    const replicas = MEMBERS.filter((name) => name !== primary);
    await fillWhilePaused(bed, replicas);
    const waiting = bed.write(0.05);
    await stack.until('the cause', ({ operator }) =>
      (operator?.decision?.reason ?? '').includes(
        `the disk of ${replicas.join(' and of ')} is full`,
      ),
    );
    const { stdout } = await stack.run('doctor');
    t.diagnostic(stdout);
    assert.doesNotMatch(stdout, /large commit/);
    assert.match(stdout, /Binary logs cannot be purged: the operator is paused/);
    assert.match(await bed.events(), /VOLUME_LOW .*binary logs \d+ MiB/);
    await stack.output('resume');
    await waiting;
    await bed.assertComplete();
    await bed.write(0.5);
    await hasReserves(bed);
    await bed.assertComplete();
  },
);

slowTest('members that all restart on full volumes recover by themselves', OPTIONS, async (t) => {
  const bed = await SmallVolumes.start(t);
  await fillWhilePaused(bed, MEMBERS);
  await bed.stack.kill();
  for (const name of MEMBERS) await bed.disks.fillBesideReserve(name);
  await bed.stack.start('--set', 'databaseOnly=true');
  await bed.assertComplete();
  await hasReserves(bed);
});

slowTest('a client that stops reading the binary log is disconnected', OPTIONS, async (t) => {
  const bed = await SmallVolumes.start(t);
  const { stack } = bed;
  const primary = await stack.primary();
  const reader = createConnection({
    host: '127.0.0.1',
    port: portsFrom(stack.config.basePort).mysql(MEMBERS.indexOf(primary)),
    user: USERS.replication,
    password: stack.passwords.replication,
  }).on('error', () => undefined);
  t.after(() => reader.destroy());
  await reader.promise().query("SET @source_binlog_checksum = 'CRC32', net_write_timeout = 3600");
  startDump(reader, dumpRequest(77, EMPTY_GTID_SET))
    .on('error', () => undefined)
    .pause();
  await bed.write(1.5);
  await bed.assertComplete();
  assert.match(await bed.events(), RegExp(`BINLOG_READERS_DISCONNECTED ${primary}`));
});

slowTest('data that fills the volumes is reported, and both remedies work', OPTIONS, async (t) => {
  const bed = await SmallVolumes.start(t);
  const { stack, client } = bed;
  const states = async () =>
    (await stack.status()).operator?.members.map((one) => one.volume?.state);
  const areAll = (state: string) => async () =>
    (await states())?.every((one) => one === state) === true;
  const grow = () => client.query("INSERT INTO photo (body) VALUES (REPEAT('x', 1048576))");
  const growUntilLow = async (): Promise<void> => {
    await client.query('CREATE TABLE photo (id SERIAL PRIMARY KEY, body LONGBLOB)');
    await waitFor('the warning', () => grow().then(areAll('low')), { ...SLOW, everyMs: 50 });
  };
  // Deleting this file later stands for an expansion, which needs more privileges than mounting.
  await hasReserves(bed);
  for (const name of MEMBERS) await bed.disks.leave(name, 130 * 2 ** 20);
  await growUntilLow();
  const { stdout } = await stack.run('doctor');
  t.diagnostic(stdout);
  assert.match(stdout, /data takes \d+ MiB \(shop\.photo \d+ MiB/);
  const metrics = await fetch(
    `http://127.0.0.1:${portsFrom(stack.config.basePort).operator}/metrics`,
  );
  assert.match(await metrics.text(), /^holdfast_operator_volume_low\{member="mysql-0"\} 1$/m);
  await client.query('DROP TABLE photo');
  await waitFor('the warning to end', areAll('ok'), SLOW);

  await growUntilLow();
  const reader = await stack.logIn(await stack.loginOf('shop'));
  const full = new AbortController();
  const growing = (async () => {
    while (!full.signal.aborted) await grow().catch(() => full.abort());
  })();
  await stack.until('a full volume', ({ operator }) =>
    /disk is full/.test(operator?.decision?.reason ?? ''),
  );
  full.abort();
  for (let second = 0; second < 20; second += 1)
    await reader.query('SELECT COUNT(*), SLEEP(1) FROM page WHERE id = 0');
  assert.doesNotMatch((await stack.run('doctor')).stdout, /large commit/);
  for (const name of MEMBERS) bed.disks.empty(name);
  await growing;
  await bed.assertComplete();
  await bed.update();
  await waitFor('the warning to end', areAll('ok'), SLOW);
});
