import assert from 'node:assert/strict';
import { test } from 'node:test';
import { API_PATH, DATABASE } from '../../../common/names.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { ask, cookieOf } from '../http.ts';
import { post, primary, stack, webs, create, delayReplicas } from '../shared-stack.ts';

// Cache invalidation after changes that are possible only with direct SQL, not through the API.

const LIMIT = { timeout: 60_000 };
/** The documented maximum time until API reads reflect a change. */
const SEEN_MS = 2000;

/**
 * Waits until every API process returns the expected address (or 404) for a property. These
 * requests also put the response into the cache.
 */
const shown = (id: number, expected: string | 404): Promise<unknown> =>
  Promise.all(
    webs.map(({ url }) =>
      waitFor(
        `${expected} for property ${id}`,
        async () => {
          const response = await ask(url, `${API_PATH}/${id}`);
          const { address = response.status } = response.json() as { readonly address?: string };
          return address === expected && response.headers['x-freshness'] === undefined;
        },
        SEEN_MS,
      ),
    ),
  );

test("after a row's id is changed, the old id returns 404", LIMIT, async () => {
  const id = await create('moved');
  await shown(id, 'moved');
  await primary.query('UPDATE property SET id = id + 1 WHERE id = ?', [id]);
  await shown(id, 404);
  await shown(id + 1, 'moved');
});

test('writes with tagged GTIDs invalidate the cache, also while replicas lag', LIMIT, async (t) => {
  await using root = await (stack.mysql.members[0] ?? assert.fail()).connectAsRoot();
  await root.query('SET ROLE ALL');
  const id = await create('untagged');
  await shown(id, 'untagged');
  const update = async (tag: string, address: string): Promise<void> => {
    await root.query(`SET gtid_next = 'AUTOMATIC:${tag}'`);
    await root.query(`UPDATE ${DATABASE}.property SET address = ? WHERE id = ?`, [address, id]);
    await shown(id, address);
  };
  await update('g_0', 'tagged');
  await delayReplicas(t);
  await update('g_0', 'not applied');
  await update('g_1', 'another tag');
});

test('after TRUNCATE, the API serves new rows and no old ones', LIMIT, async () => {
  const id = await create('old');
  await shown(id, 'old');
  await primary.query('TRUNCATE property');
  await shown(id, 404);
  await shown(1, 404);
  assert.equal(await create('new'), 1);
  await shown(1, 'new');
});

test('a client sees its own write right after a TRUNCATE', LIMIT, async () => {
  for (const address of ['first', 'second', 'third']) {
    await primary.query('TRUNCATE property');
    const cookie = cookieOf(await post(address));
    const list = await ask(webs[1].url, API_PATH, { headers: { cookie } });
    assert.deepEqual(
      (list.json() as { address: string }[]).map((row) => row.address),
      [address],
    );
  }
});

test('replacing the table with RENAME TABLE invalidates the cache', LIMIT, async () => {
  const id = await create('original');
  await shown(id, 'original');
  // Wait a second, so that the new table gets a different creation time, by which the API detects
  // the replacement. MySQL records that time in whole seconds.
  await primary.query('DO SLEEP(1)');
  await primary.query('CREATE TABLE restored LIKE property');
  await primary.query("INSERT INTO restored (id, address) VALUES (?, 'restored')", [id]);
  await primary.query('RENAME TABLE property TO original, restored TO property');
  try {
    await shown(id, 'restored');
  } finally {
    await primary.query('RENAME TABLE property TO restored, original TO property');
    await primary.query('DROP TABLE restored');
  }
  await shown(id, 'original');
});
