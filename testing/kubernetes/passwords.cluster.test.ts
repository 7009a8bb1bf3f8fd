import assert from 'node:assert/strict';
import { secretStore } from '../../platform/kubernetes/installation/stores.ts';
import { startLoad } from '../../service/testing/load.ts';
import { slowTest } from '../tiers.ts';
import { Installation, URLS } from './fixtures/installation.ts';
import {
  activeReconciler,
  killReconcilerAtEachStep,
  requestAndLeave,
  signalReconciler,
  untilRecorded,
} from './fixtures/maintenance.ts';
import { assertOnlyTls } from './fixtures/tls.ts';

const kube = new Installation('holdfast-passwords');
const { holdfast } = kube;

const LOGINS = [
  ['mysql', 'root', `MYSQL_PWD=$1 mysql -uroot -S /run/mysqld/mysqld.sock -Ne "SELECT 'OK'"`],
  ['redis', 'redis', '. /etc/holdfast/access.sh; redis_cli AUTH "$1"'],
] as const;

/** Runs `rotate` under load, and asserts that no request fails and only the new passwords work. */
async function assertRotates(rotate: () => Promise<void>): Promise<void> {
  const secrets = secretStore(kube);
  const before = await secrets.read();
  const end = startLoad(URLS, { writers: 2, readers: 2, pauseMs: 100 });
  await rotate().finally(() => void end());
  const { failures, acknowledged } = await end();
  assert.deepEqual(failures, []);
  assert.ok(acknowledged.length > 0);
  assert.equal(await secrets.write(before.value, before.version), false);
  const { value: after } = await secrets.read();
  assert.deepEqual(Object.keys(after), Object.keys(before.value));
  for (const [container, key, script] of LOGINS) {
    const logIn = (password = ''): Promise<string> =>
      kube.exec({ pod: `${container}-1`, container }, script, { args: [password] }).catch(String);
    assert.equal(await logIn(after[key]), 'OK\n');
    assert.match(await logIn(before.value[key]), /Access denied|WRONGPASS/);
  }
  await assertOnlyTls(kube);
}

slowTest(
  'passwords are rotated under load without a failed request',
  { timeout: 1_800_000 },
  async (t) => {
    await kube.install(t);

    await t.test(
      'a password rotation completes even though the CLI is killed, and the maintenance reconciler is killed at each step',
      (step) =>
        assertRotates(async () => {
          await requestAndLeave(kube, 'passwords', 'change');
          await killReconcilerAtEachStep(step, kube);
        }),
    );

    await t.test(
      'a password rotation completes when two commands request it at once, and the active maintenance reconciler is frozen until the rotation is over',
      () =>
        assertRotates(async () => {
          await kube.patch('deployments', 'maintenance/scale', { spec: { replicas: 2 } });
          const freeze = async (): Promise<string> => {
            await untilRecorded(kube, ({ step }) => step?.startsWith('adding') === true);
            const pod = await activeReconciler(kube);
            await signalReconciler(kube, pod, 'STOP');
            assert.match(await holdfast('status'), /The passwords operation is in progress/);
            return pod;
          };
          const change = (): Promise<string> => holdfast('passwords', 'change');
          const [first, second, frozen] = await Promise.all([change(), change(), freeze()]);
          assert.equal((first + second).match(/following the same operation/g)?.length, 1);
          await signalReconciler(kube, frozen, 'CONT');
          assert.doesNotMatch(await holdfast('status'), /passwords operation/);
          assert.notEqual(await activeReconciler(kube), frozen);
        }),
    );

    await t.test('a password rotation is refused without a maintenance reconciler', async () => {
      await kube.patch('deployments', 'maintenance/scale', { spec: { replicas: 0 } });
      await assert.rejects(
        holdfast('passwords', 'change'),
        /no maintenance reconciler.*Apply the manifests/,
      );
    });
  },
);

slowTest(
  'a rotation reaches a Redis server and a Sentinel that know only the old password',
  { timeout: 900_000 },
  async (t) => {
    await kube.install(t);
    const password = async () => (await secretStore(kube).read()).value['redis'] ?? assert.fail();
    const old = await password();
    const send = (container: string, ...args: string[]) =>
      kube.exec({ pod: `${container}-1`, container }, '. /etc/holdfast/access.sh; redis_cli "$@"', {
        args: ['-p', container === 'redis' ? '6379' : '26379', ...args],
      });
    // This is the state of a pod that restarted just before the new passwords were stored.
    const forgetNewPassword = async () => {
      await kube.until('The new passwords', async () => (await password()) !== old);
      assert.equal(await send('redis', 'CONFIG', 'SET', 'masterauth', old), 'OK\n');
      for (const kind of ['redis', 'sentinel'])
        assert.equal(await send(kind, 'ACL', 'SETUSER', 'default', 'resetpass', `>${old}`), 'OK\n');
    };
    await Promise.all([holdfast('passwords', 'change'), forgetNewPassword()]);
    const current = await password();
    assert.equal(await send('redis', 'CONFIG', 'GET', 'masterauth'), `masterauth\n${current}\n`);
    for (const kind of ['redis', 'sentinel']) {
      assert.equal(await send(kind, 'AUTH', current), 'OK\n');
      assert.match(await send(kind, 'AUTH', old), /WRONGPASS/);
    }
  },
);
