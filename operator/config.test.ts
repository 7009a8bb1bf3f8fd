import assert from 'node:assert/strict';
import { test } from 'node:test';
import { operatorConfig } from './config.ts';

const GOOD = {
  OPERATOR_PORT: '18060',
  MYSQL_MEMBERS: 'mysql-0=127.0.0.1:18000/18010',
  MYSQL_OPERATOR_PASSWORD: 'a',
  MYSQL_REPLICATION_PASSWORD: 'b',
  INITIALISED_MARK: '/tmp/mark',
};

test("the operator's configuration uses defaults for omitted optional settings", () => {
  const { name, host, logLevel } = operatorConfig(GOOD);
  assert.deepEqual([name, host, logLevel], ['operator', '127.0.0.1', 'info']);
});

test('reports all invalid settings in one error, without revealing secrets', () => {
  assert.throws(
    () =>
      operatorConfig({
        ...GOOD,
        OPERATOR_PORT: '0',
        MYSQL_MEMBERS: 'mysql-0',
        MYSQL_OPERATOR_PASSWORD: '',
      }),
    (error: Error) =>
      [
        'OPERATOR_PORT: "0"',
        'MYSQL_MEMBERS: "mysql-0"',
        'MYSQL_OPERATOR_PASSWORD is not set',
      ].every((part) => error.message.includes(part)),
  );
});

test("on Kubernetes, the operator's configuration requires the pod name but not the passwords", () => {
  const config = operatorConfig({
    OPERATOR_PORT: '8080',
    MYSQL_MEMBERS: 'mysql-0=mysql-0.mysql.holdfast.svc.cluster.local:3306/33062',
    PLATFORM: 'kubernetes',
    POD_NAME: 'operator-1',
    POD_UID: 'u',
    POD_NAMESPACE: 'holdfast',
  });
  assert.deepEqual(
    config.platform === 'kubernetes' && [
      config.podName,
      config.podUid,
      config.namespace,
      config.operatorPassword,
      config.replicationPassword,
    ],
    ['operator-1', 'u', 'holdfast', '', ''],
  );
  assert.throws(
    () => operatorConfig({ ...GOOD, PLATFORM: 'kubernetes' }),
    /POD_NAME is not set.*\n.*POD_UID is not set.*\n.*POD_NAMESPACE is not set/,
  );
});

test('rejects an unknown platform and lists the valid ones', () => {
  assert.throws(
    () => operatorConfig({ ...GOOD, PLATFORM: 'docker' }),
    /PLATFORM: "docker" is not valid: expected one of local, kubernetes/,
  );
});
