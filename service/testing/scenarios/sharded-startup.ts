import assert from 'node:assert/strict';
import { test, suite } from 'node:test';
import { membersText } from '../../../common/mysql/members.ts';
import { API_PATH } from '../../../common/names.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { idRange } from '../../shards/map.ts';
import { ask } from '../http.ts';
import { second, single, stack, startWeb, third, useThreeShards } from '../sharded-stack.ts';

// Tests the health probes and metrics of a newly started API process in an installation with three
// shards.

const LIMIT = { timeout: 120_000 };

const until = (what: string, holds: () => Promise<boolean>) => waitFor(what, holds, 60_000);

for (const [down, members, up] of [
  // Leave out the first member of shard 0, which useThreeShards() kills.
  [0, stack.mysql.members.slice(1), 1],
  [2, [third], 0],
] as const) {
  test(
    `a process starts, and serves shard ${up}, while shard ${down} is down`,
    LIMIT,
    async (t) => {
      await useThreeShards();
      await Promise.all(members.map((member) => member.freeze()));
      t.after(() => Promise.all(members.map((member) => member.thaw())));
      const { url, metrics } = await startWeb(t, 3);
      await until('the startup probe', async () => (await ask(url, '/startupz')).status === 200);
      assert.equal((await ask(url, '/readyz')).status, 200);
      const row = `${API_PATH}/${idRange(up).last}`;
      assert.equal((await ask(url, row, { method: 'PUT', body: { address: 'a' } })).status, 404);
      const epochs = [2, 1, 1].with(down, 0).map((epoch, shard) => `{shard="${shard}"} ${epoch}`);
      await until(
        'the epochs of the other shards',
        async () =>
          (await metrics()).match(/(?<=^holdfast_primary_epoch).*/gm)?.join() === epochs.join(),
      );
      const writers = (await metrics()).match(/(?<=per_transaction_count)\S+(?= [1-9])/g);
      assert.deepEqual(writers, [`{shard="${up}"}`]);
    },
  );
}

const unreachable = 'mysql-0=127.0.0.1:1/1';

const MISCONFIGURED = [
  ['lacks an announced shard', 2, {}, /knows 2 of 3 shards/],
  [
    'reaches no shard',
    3,
    { MYSQL_MEMBERS: unreachable, MYSQL_MEMBERS_1: unreachable, MYSQL_MEMBERS_2: unreachable },
    /has not read from any shard/,
  ],
  ['has a wrong password', 3, { MYSQL_SERVICE_PASSWORD_2: 'old' }, /Shard 2 refuses the password/],
  ['has one shard twice', 3, { MYSQL_MEMBERS_2: membersText([second]) }, /of shard 2 are not that/],
  [
    'has a cluster that is no shard',
    3,
    { MYSQL_MEMBERS_2: membersText([single]) },
    /2 lacks a table/,
  ],
] as const;

suite('the startup probe fails', { concurrency: true }, () => {
  for (const [what, shards, variables, reason] of MISCONFIGURED)
    test(`/startupz returns 503 in a process that ${what}`, LIMIT, async (t) => {
      await useThreeShards();
      const { url } = await startWeb(t, shards, variables);
      // Once /startupz succeeds, it never fails again. So an error now proves that the probe never
      // succeeded earlier.
      await until('the reason', async () => reason.test((await ask(url, '/startupz')).body));
      assert.equal((await ask(url, '/startupz')).status, 503);
    });
});
