import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KubeConfig } from '@kubernetes/client-node';
import { Api, ApiError, type Call } from '../../../common/kubernetes-client/api.ts';
import { Kube } from '../../../common/kubernetes-client/client.ts';
import { requestFor, type Declared } from '../../maintenance/databases/declared.ts';
import type { Placed, Result, Results } from '../../maintenance/databases/next.ts';
import type { Secret } from '../../maintenance/databases/secret.ts';
import { secretStore, suppliedPassword } from '../data/database-secrets.ts';
import { secretValues } from '../objects.ts';
import { DeclaredLogins } from './declared-logins.ts';

const ADDRESS = { host: 'gateway', port: 3306, followsFailovers: true };
const SHOP = { name: 'shop', user: 'shop', copyTo: ['app'] };

/** An API server with only Secrets, by NAMESPACE/NAME. It denies access to the namespace `denied`. */
class SecretsApi extends Api {
  readonly secrets = new Map<string, Secret>();
  writes = 0;
  /** Runs after a Secret was read, and before the reader gets it. */
  afterRead: ((id: string) => Promise<void>) | undefined;

  override async call<T>({ verb, path, body }: Call): Promise<T> {
    const given = body as Secret | undefined;
    const [, namespace, name] = /namespaces\/(.+)\/secrets\/?(.+)?/.exec(path) ?? [];
    if (namespace === 'denied') throw new ApiError('forbidden', 403);
    const id = `${namespace}/${name ?? given?.metadata.name}`;
    const found = this.secrets.get(id);
    if (verb !== 'create' && found === undefined) throw new ApiError('not found', 404);
    if (given === undefined) await this.afterRead?.(id);
    else if (given.metadata.resourceVersion !== found?.metadata.resourceVersion)
      throw new ApiError('conflict', 409);
    else {
      const annotations = { ...found?.metadata.annotations, ...given.metadata.annotations };
      const resourceVersion = String(++this.writes);
      const metadata = { ...found?.metadata, ...given.metadata, annotations, resourceVersion };
      this.secrets.set(id, { ...found, ...given, metadata });
    }
    return found as T;
  }

  put(id: string, password: string, annotations: Record<string, string> = {}): void {
    const data = { password: Buffer.from(password).toString('base64') };
    this.secrets.set(id, { metadata: { name: id, annotations }, data });
  }

  password(id: string): string | undefined {
    return secretValues(this.secrets.get(id)?.data)['password'];
  }
}

function setUp(...declared: readonly Declared[]) {
  const api = new SecretsApi(new KubeConfig());
  const kube = new Kube('db', api);
  /** Each login that was set up, with whether `pending` was set meanwhile. */
  const created: string[] = [];
  async function createOne({ database, user, passwordSecret }: Placed): Promise<Result> {
    created.push(`${database} ${logins.pending === null ? 'ready' : 'pending'}`);
    const password = passwordSecret ? await suppliedPassword(kube, passwordSecret) : 'generated';
    await secretStore(kube, 0).write({ database, user, password }, ADDRESS);
    return database === 'broken' ? { text: 'It failed.', code: 'FAILED' } : { text: '' };
  }
  async function create(due: readonly Placed[]): Promise<Results> {
    const results: Results = {};
    for (const one of due) results[one.database] = await createOne(one);
    return results;
  }
  const logins: DeclaredLogins = new DeclaredLogins(kube, requestFor(declared).accounts, create);
  const round = async (): Promise<string> => {
    await logins.reconcile();
    return logins.pending ?? 'ready';
  };
  /** Writes the Secrets as `holdfast database rotate` does. */
  const rotate = (password: string): Promise<void> =>
    secretStore(kube, 0, { to: undefined }).write(
      { database: 'shop', user: 'shop', password },
      ADDRESS,
    );
  return { api, created, round, rotate };
}

test('waits for a passwordSecret without holding up other logins, and follows its changes', async () => {
  const blog = { name: 'blog', user: 'blog' };
  const { api, created, round } = setUp({ ...SHOP, passwordSecret: 'mine' }, blog);
  assert.match(await round(), /database shop is not ready.*Secret mine: it does not exist/);
  assert.deepEqual([...api.secrets.keys()], ['db/database-blog']);
  for (const password of ['first', 'second']) {
    api.put('db/mine', `${password}\n`);
    assert.equal(await round(), 'ready');
    assert.equal(api.password('app/database-shop'), password);
  }
  api.secrets.delete('db/mine');
  assert.match(await round(), /does not exist/);
  assert.equal(api.password('db/database-shop'), 'second');
  assert.deepEqual(created, ['blog pending', 'shop pending', 'shop pending']);
});

test('writes nothing at rest, and recreates a deleted Secret or copy', async () => {
  const { api, created, round } = setUp({ ...SHOP, copyTo: ['app', 'db'] });
  await round();
  const { writes } = api;
  assert.deepEqual([await round(), api.writes, created.length], ['ready', writes, 1]);
  for (const id of ['app/database-shop', 'db/database-shop']) {
    api.secrets.delete(id);
    assert.deepEqual([await round(), api.password(id)], ['ready', 'generated']);
  }
  const annotation = (id: string, key: string) => api.secrets.get(id)?.metadata.annotations?.[key];
  assert.equal(annotation('db/database-shop', 'holdfast/copies'), 'app');
  assert.equal(annotation('app/database-shop', 'holdfast/copy-of'), 'db');
});

test("never overwrites a user's Secret or another installation's copy", async () => {
  for (const annotations of [{}, { 'holdfast/copy-of': 'other' }]) {
    const { api, round } = setUp(SHOP);
    api.put('app/database-shop', 'theirs', annotations);
    assert.match(await round(), /is not a copy from db\. Delete it/);
    assert.equal(api.password('app/database-shop'), 'theirs');
  }
});

test('copies only logins that were set up, and only where it has access', async () => {
  const broken = { ...SHOP, name: 'broken', user: 'broken' };
  const { api, round } = setUp(broken, { ...SHOP, copyTo: ['denied', 'app'] });
  assert.equal(await round(), 'It failed.');
  assert.equal(api.password('app/database-broken'), undefined);
  assert.equal(api.password('app/database-shop'), 'generated');
  assert.match(await setUp({ ...SHOP, copyTo: ['denied'] }).round(), /its Role holdfast-db/);
});

test('a rotation between any two reads of a round is not undone in the copy', async () => {
  for (const position of [1, 2, 3]) {
    const { api, round, rotate } = setUp(SHOP);
    await round();
    let reads = 0;
    api.afterRead = async () => (++reads === position ? await rotate('rotated') : undefined);
    await round();
    assert.equal(api.password('app/database-shop'), 'rotated');
  }
});

test('a rotation succeeds if the reconciler updates the copy first', async () => {
  const { api, round, rotate } = setUp(SHOP);
  await round();
  api.afterRead = async (id) => {
    if (id !== 'app/database-shop') return;
    api.afterRead = undefined;
    await round();
  };
  await rotate('rotated');
  assert.equal(api.password('app/database-shop'), 'rotated');
});
