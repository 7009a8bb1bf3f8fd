import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { temporaryDirectory } from '../harness/directory.ts';
import { asRoot } from '../kubernetes/fixtures/tls.ts';
import { Writers } from '../sites/writers.ts';
import { slowTest } from '../tiers.ts';
import { createNamespace, NEEDS_HELM, Release } from './fixtures.ts';

const suffix = randomBytes(2).toString('hex');
const [east, west] = ['east', 'west'].map((name) => new Release(`holdfast-${name}-${suffix}`));
const small = { resources: { cpu: '20m' } };
const VALUES = {
  databases: ['shop'],
  site: { peerPort: 3306 },
  mysql: small,
  operator: small,
  gateway: { ...small, service: 'NodePort', graceSeconds: 0 },
};

const hostOf = async (site) => (await site.get('services', 'gateway')).spec.clusterIP;
const addressOf = async (site) => `${await hostOf(site)}:3306`;
const write = async (site, sql) => asRoot(site, await site.primary(), sql);
const hasRows = (site, ids) =>
  site.until(`The rows ${ids} on ${site.namespace}`, async () => {
    const read = (member) => asRoot(site, member, 'SELECT GROUP_CONCAT(id) FROM shop.mark');
    const found = await Promise.all(['mysql-0', 'mysql-1', 'mysql-2'].map(read)).catch(() => ['']);
    return found.every((text) => text.trim() === ids);
  });

slowTest(
  'a standby follows a Helm release, and takes its writes',
  { ...NEEDS_HELM, timeout: 1_200_000 },
  async (t) => {
    t.after(() => Promise.all([east.remove(), west.remove()]));
    for (const { namespace } of [east, west]) createNamespace(namespace);
    await east.deploy('install', VALUES);
    await east.waitFor('Ready');
    await write(
      east,
      'CREATE TABLE shop.item (id INT PRIMARY KEY); CREATE TABLE shop.mark LIKE shop.item; INSERT INTO shop.mark VALUES (1)',
    );

    const file = join(temporaryDirectory('holdfast-site-'), 'west.site');
    await east.holdfast('site', 'invite', 'not-known-yet.invalid:3306', '--out', file);
    await assert.rejects(east.holdfast('site', 'join', file), /has an installation/);
    await west.holdfast('site', 'join', file, '--source', await addressOf(east));
    await west.deploy('install', VALUES);
    assert.equal((await west.waitFor('Ready')).reason, 'Standby');
    await east.holdfast('site', 'address', await addressOf(west));
    assert.notEqual((await asRoot(west, 'mysql-0', 'SELECT @@server_id')).trim(), '1');
    const passwordOn = async (site) => (await site.get('secrets', 'database-shop')).data.password;
    assert.equal(await passwordOn(west), await passwordOn(east));

    await west.run(['delete', 'pod', 'mysql-1'], { timeoutMs: 300_000 });
    await write(east, 'INSERT INTO shop.mark VALUES (2)');
    await hasRows(west, '1,2');
    await west.waitFor('Degraded=False');

    const password = atob(await passwordOn(east));
    const writers = new Writers({ user: 'shop', password, database: 'shop' });
    t.after(() => writers.stop());
    await writers.add({ host: await hostOf(east), port: 3306 }, 200, 10_000);
    const switchFrom = async (site) => {
      await writers.more();
      writers.takeLongest();
      await site.holdfast('site', 'switch');
      await writers.more();
      t.diagnostic(`The longest write took ${writers.takeLongest()} ms`);
    };

    await switchFrom(east);
    await write(west, 'INSERT INTO shop.mark VALUES (3)');
    await hasRows(east, '1,2,3');
    await east.until(
      'The old site as a standby',
      async () => (await east.waitFor('Ready')).reason === 'Standby',
    );
    await switchFrom(west);
    assert.deepEqual(await writers.stop(), []);
    await write(east, 'INSERT INTO shop.mark VALUES (4)');
    await hasRows(west, '1,2,3,4');
    assert.equal(
      Number(await write(east, 'SELECT COUNT(*) FROM shop.item')),
      writers.acknowledged.size,
    );
    assert.match(await east.holdfast('verify'), /The standby site .* has the same rows/);
    for (const site of [east, west]) assert.deepEqual(await site.restarts(), []);
  },
);
