import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { LABELS, PORTS } from '../../common/deployment/kubernetes.ts';
import { connectSql } from '../../drills/harness/sql.ts';
import { Forwards } from '../../platform/kubernetes/access/forwards.ts';
import { kubernetesStack } from '../../platform/kubernetes/status/running-stack.ts';
import { authority } from '../harness/certificate.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { Installation } from '../kubernetes/fixtures/installation.ts';
import { startSourcePod } from './fixtures/source-pod.ts';
import { grantsIn } from './fixtures/test-bed.ts';
import { LEDGER, type Side, Writers } from './fixtures/writers.ts';

const kube = new Installation('holdfast-migrate', ['databaseOnly=true']);
const password = randomUUID();

function fileWith(content: string): string {
  const path = join(temporaryDirectory('holdfast-migrate-'), 'file');
  writeFileSync(path, content);
  return path;
}

async function untilFollowing(): Promise<void> {
  const stack = kubernetesStack(kube.namespace);
  await kube.until('The follower', async () => {
    const status = await stack.migration();
    const isCurrent = status?.waiting === null && (status.lagSeconds ?? Infinity) < 2;
    return isCurrent || assert.fail(JSON.stringify(status));
  });
}

async function assertPasswordIsHidden(): Promise<void> {
  const texts = [
    await kube.run(['logs', '-l', LABELS.name, '--all-containers', '--tail=-1']),
    await kube.run(['get', 'all,configmaps,events,leases,networkpolicies', '-o', 'json']),
    JSON.stringify((await kube.list('secrets')).map(({ metadata }) => metadata)),
    await kube.holdfast('status', '--json'),
  ];
  assert.deepEqual(
    texts.map((text) => text.includes(password)),
    [false, false, false, false],
  );
  assert.deepEqual(await kube.exposing(), []);
}

test('migrates a database to the cluster over TLS and back to the source, while clients write and pods are deleted', async (t) => {
  const source = await startSourcePod(t);
  await source.sql(`CREATE DATABASE shop; USE shop; ${LEDGER};
    CREATE USER shop IDENTIFIED BY 'application'; GRANT ALL ON shop.* TO shop;
    CREATE USER mover IDENTIFIED BY '${password}' REQUIRE SSL;
    CREATE TABLE large (id INT PRIMARY KEY, body LONGBLOB);
    INSERT INTO large VALUES (1, REPEAT('a', 12000000))`);
  await kube.install(t);
  await kube.ready();

  using cleanup = new DisposableStack();
  const forwards = (to: typeof source.kube) => cleanup.adopt(new Forwards(to), (it) => it.close());
  const ports = {
    source: await forwards(source.kube).to(source, source.port),
    cluster: await forwards(kube).to({ metadata: { name: 'gateway-0' } }, PORTS.gateway),
  };
  const loginAt = (side: Side) => ({
    uri: `mysql://shop:application@127.0.0.1:${ports[side]}/shop`,
    allowPublicKeyRetrieval: true,
  });
  await using writers = new Writers(loginAt);
  async function assertServes(side: Side): Promise<void> {
    await writers.untilAccepted(side);
    using session = await connectSql(loginAt(side));
    await writers.assertKept(session);
    await session.query('UPDATE large SET body = REPEAT(RANDOM_BYTES(1000), 12000)');
    await untilFollowing();
  }

  const options = [
    `mysql://mover@${source.host}:${source.port}/shop`,
    '--way-back',
    `--password-file=${fileWith(password)}`,
    `--ca-file=${fileWith(authority.certificate)}`,
  ];
  await source.sql(grantsIn((await kube.start('migrate', 'check', ...options).ended).stderr));
  await kube.holdfast('migrate', 'start', ...options);
  assert.match(await kube.holdfast('status'), /^migration: following shop from /m);
  assert.match(await kube.holdfast('logs', 'follower'), / follower: /);
  await assertPasswordIsHidden();

  await kube.apply();
  for (const label of [`${LABELS.role}=primary`, `${LABELS.component}=maintenance`]) {
    await kube.run(['delete', 'pods', '-l', label], { timeoutMs: 180_000 });
    await kube.ready();
    await kube.healthy();
    await assertServes('source');
  }

  t.diagnostic(await kube.holdfast('migrate', 'cutover', '--yes'));
  await assertServes('cluster');
  t.diagnostic(await kube.holdfast('migrate', 'back', '--yes'));
  await assertServes('source');
  await writers.stop();
  assert.deepEqual(writers.turns, ['source', 'cluster', 'source']);
  await assertPasswordIsHidden();
  assert.doesNotMatch((await kube.restarts()).join(), /maintenance/);

  await kube.holdfast('migrate', 'cancel', '--yes');
  await kube.until('The removal of the Secret and its policy', async () => {
    const names = await kube.run(['get', 'secrets,networkpolicies', '-o', 'name']);
    return !names.includes('holdfast-migration');
  });
  assert.equal(await kubernetesStack(kube.namespace).migration(), undefined);
});
