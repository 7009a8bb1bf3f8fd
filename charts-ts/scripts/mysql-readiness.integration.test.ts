import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { supervisorClient } from '../../common/servers/mysql/client.ts';
import { run } from '../../common/system/run.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { startCluster, waitUntilHealthy } from '../../testing/harness/cluster.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { startMembers, testPrograms } from '../../testing/harness/servers.ts';
import { slowTest } from '../../testing/tiers.ts';

/** Two polls with a pause that exceeds the global wait_timeout. Prints their results. */
const TWO_POLLS = `. "$1"
  reload_certificate() { :; }
  record_readiness() { echo "$1" >&3; }
  nap() { [ "$polls" -lt 2 ] || exit 0; sleep 2; }
  mkfifo "$2"
  exec 3>&1
  poll_readiness <"$2" | eval "timeout 20 $3 --unbuffered --skip-reconnect" >"$2"`;

test("the readiness session is unaffected by the applications' wait_timeout and sql_select_limit", async (t) => {
  const cluster = await startMembers({ count: 1, settings: { members: 3 } });
  t.after(() => cluster.stop());
  const member = cluster.members[0] ?? assert.fail();
  await member.run('SET GLOBAL wait_timeout = 1, GLOBAL sql_select_limit = 0');
  const script = join(import.meta.dirname, 'mysql-readiness.sh');
  const pipe = join(temporaryDirectory('holdfast-readiness-'), 'results');
  const client = `${supervisorClient((await testPrograms()).mysql)} --port=${member.adminPort}`;
  const results = await run(['bash', '--posix', '-c', TWO_POLLS, 'bash', script, pipe, client], {
    env: { MYSQL_PWD: cluster.passwords.supervisor },
  });
  assert.deepEqual(results.stdout.trim().split('\n'), ['closed', 'closed']);
});

slowTest(
  'a replica is not ready while it reloads its buffer pool, up to a limit',
  {},
  async (t) => {
    const cluster = await startCluster();
    t.after(() => cluster.stop());
    const primary = await waitUntilHealthy(cluster.operate());
    const replica = cluster.members.find(({ name }) => name !== primary) ?? assert.fail();
    const script = join(import.meta.dirname, 'mysql-readiness.sh');
    const client = `${supervisorClient((await testPrograms()).mysql)} --port=${replica.adminPort}`;
    const readiness = async (limit: number) => {
      const env = { MYSQL_PWD: cluster.passwords.supervisor, WARM_UP_SECONDS: String(limit) };
      const check = `. "$1"; echo "$readiness_query" | eval "$2"`;
      return (await run(['bash', '-c', check, 'bash', script, client], { env })).stdout.trim();
    };
    await waitFor('a ready replica', async () => (await readiness(600)) === 'ready');
    // InnoDB waits forever for a list of pages that is a FIFO.
    await run(['mkfifo', join(replica.dataDir, 'pages')]);
    await replica.run(
      "SET GLOBAL innodb_buffer_pool_filename = 'pages', GLOBAL innodb_buffer_pool_load_now = ON",
    );
    await waitFor('the reload', async () => (await readiness(600)) !== 'ready');
    assert.equal(await readiness(600), 'reloading the buffer pool (0%)');
    assert.equal(await readiness(1), 'ready');
  },
);
