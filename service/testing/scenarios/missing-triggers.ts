import assert from 'node:assert/strict';
import { test } from 'node:test';
import { API_PATH } from '../../../common/names.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { value } from '../../../testing/harness/replication.ts';
import { ask, cookieOf } from '../http.ts';
import { primary, stack, webs, create, metric } from '../shared-stack.ts';

// Tests that the cache is bypassed for tables that can change without an entry in the change feed.

const LIMIT = { timeout: 60_000 };
const [web] = webs;

/**
 * Requests a property until the response is not marked as possibly stale. Returns the `address`
 * field, or the HTTP status if the response has no address.
 */
async function shown(
  id: number,
  headers = { 'cache-control': 'no-cache' } as {},
): Promise<unknown> {
  for (;;) {
    const response = await ask(web.url, `${API_PATH}/${id}`, { headers });
    const { address = response.status } = response.json() as { readonly address?: string };
    if (response.headers['x-freshness'] === undefined) return address;
  }
}

async function bypassed(expected: 0 | 1): Promise<void> {
  const sample = `holdfast_cache_table_bypassed{table="property"} ${expected}`;
  await waitFor(sample, async () => (await web.metrics()).includes(sample));
}

const move = (id: number, address: string): Promise<unknown> =>
  primary.query('UPDATE property SET address = ? WHERE id = ?', [address, id]);

test(
  'a table that was recreated without change feed triggers bypasses the cache until the schema migrations restore the triggers',
  LIMIT,
  async () => {
    const id = await create('copied');
    await primary.query('CREATE TABLE copy LIKE property');
    await primary.query('INSERT INTO copy SELECT * FROM property');
    await primary.query('RENAME TABLE property TO retired, copy TO property');
    assert.equal(await shown(id), 'copied');
    await move(id, 'manually');
    assert.equal(await shown(id), 'manually');
    const put = await ask(web.url, `${API_PATH}/${id}`, {
      method: 'PUT',
      body: { address: 'own' },
    });
    const cookie = cookieOf(put);
    assert.equal(await shown(id, { cookie }), 'own');
    await bypassed(1);
    assert.match(web.log(), /Table property is not cached: it lacks its change feed triggers/);

    await move(id, 'before the repair');
    await stack.migrate();
    await bypassed(0);
    assert.equal(await shown(id), 'before the repair');
    const HITS = 'holdfast_cache_hits_total{where="memory"}';
    const hits = await metric(HITS);
    await waitFor(
      'a cache hit',
      async () => (await shown(id)) !== 404 && (await metric(HITS)) > hits,
    );
    await move(id, 'after the repair');
    assert.equal(await shown(id), 'after the repair');
    await primary.query('DROP TABLE retired');
  },
);

test(
  'if a change feed trigger is dropped, the very next read bypasses the cache',
  LIMIT,
  async () => {
    const repairs = "SELECT COUNT(*) FROM migration WHERE name LIKE 'property-triggers-%'";
    const earlier = await value<number>(primary, repairs);
    const id = await create('doomed');
    assert.equal(await shown(id), 'doomed');
    await primary.query('DROP TRIGGER property_delete');
    await primary.query('DELETE FROM property WHERE id = ?', [id]);
    assert.equal(await shown(id), 404);
    await stack.migrate();
    await bypassed(0);
    await stack.migrate();

    assert.equal(await value(primary, repairs), earlier + 1, 'intact triggers are left alone');
  },
);

test('a row deleted by a foreign key cascade is not served from the cache', LIMIT, async () => {
  const id = await create('owned');
  await primary.query('CREATE TABLE owner (id INT PRIMARY KEY)');
  await primary.query('INSERT INTO owner VALUES (1)');
  await primary.query(`ALTER TABLE property ADD owner INT,
    ADD CONSTRAINT owned FOREIGN KEY (owner) REFERENCES owner (id) ON DELETE CASCADE`);
  await primary.query('UPDATE property SET owner = 1 WHERE id = ?', [id]);
  await bypassed(1);
  assert.equal(await shown(id), 'owned');
  await primary.query('DELETE FROM owner');
  assert.equal(await shown(id), 404);
  await primary.query('ALTER TABLE property DROP FOREIGN KEY owned, DROP owner');
  await primary.query('DROP TABLE owner');
  await bypassed(0);
});
