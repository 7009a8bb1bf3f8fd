import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { Api } from './api.ts';
import { defaultKubeConfig, library } from './kubeconfig.ts';

const directory = temporaryDirectory('holdfast-kubeconfig-');

function write(name: string, server: string, user = {}, cluster = {}): string {
  const config = {
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': name,
    contexts: [{ name, context: { cluster: 'main', user: 'me' } }],
    clusters: [{ name: 'main', cluster: { server, ...cluster } }],
    users: [{ name: 'me', user }],
  };
  writeFileSync(join(directory, name), JSON.stringify(config));
  return join(directory, name);
}

test('the first file of KUBECONFIG wins, and missing files are skipped', () => {
  const files = [
    join(directory, 'none'),
    write('a', 'https://a.test'),
    write('b', 'https://b.test'),
  ];
  const config = defaultKubeConfig({ KUBECONFIG: files.join(':') });
  assert.equal(config.currentContext, 'a');
  assert.equal(config.getCurrentCluster()?.server, 'https://a.test');
});

test('HTTPS_PROXY applies unless NO_PROXY covers the server', () => {
  const env = { HTTPS_PROXY: 'proxy.test:3128', NO_PROXY: '.corp.test, 192.0.2.0/24,' };
  const proxyOf = (host: string) =>
    defaultKubeConfig({
      ...env,
      KUBECONFIG: write('a', `https://${host}:6443`),
    }).getCurrentCluster()?.proxyUrl;
  for (const host of ['api.corp.test', '192.0.2.7', '[::1]'])
    assert.equal(proxyOf(host), undefined);
  for (const host of ['acorp.test', '198.51.100.7'])
    assert.equal(proxyOf(host), 'http://proxy.test:3128');
});

test('finds a token file and a credential plugin relative to the kubeconfig', async () => {
  const plugin = `#!/bin/sh\n[ -n "$KUBERNETES_EXEC_INFO" ] && echo '{"status":{"token":"t"}}'`;
  writeFileSync(join(directory, 'plugin'), plugin, { mode: 0o755 });
  writeFileSync(join(directory, 'token'), 't\n');
  for (const user of [{ tokenFile: 'token' }, { exec: { command: './plugin' } }]) {
    const api = new Api(defaultKubeConfig({ KUBECONFIG: write('a', 'https://a.test', user) }));
    const { headers } = await api.credentials(new AbortController().signal);
    assert.deepEqual(headers, { Authorization: 'Bearer t' });
  }
});

test('passes cluster details to a credential plugin only with provideClusterInfo', async () => {
  const script = `const { cluster = {} } = JSON.parse(process.env.KUBERNETES_EXEC_INFO).spec;
    JSON.stringify({ status: { token: Object.values(cluster).join() } })`;
  const extensions = [{ name: 'client.authentication.k8s.io/exec', extension: 'audience' }];
  const cluster = { 'certificate-authority-data': 'Y2E=', extensions };
  const headersOf = async (provideClusterInfo: boolean) => {
    const exec = { command: process.execPath, args: ['-p', script], provideClusterInfo };
    const KUBECONFIG = write('a', 'https://a.test', { exec }, cluster);
    const api = new Api(defaultKubeConfig({ KUBECONFIG }));
    return (await api.credentials(new AbortController().signal)).headers;
  };
  assert.deepEqual(await headersOf(true), {
    Authorization: 'Bearer https://a.test,false,Y2E=,audience',
  });
  assert.deepEqual(await headersOf(false), {});
});

test('the client impersonates the user and the groups that the kubeconfig names', async () => {
  const KUBECONFIG = write('a', 'https://a.test', { as: 'dba', 'as-groups': ['one', 'two'] });
  const api = new Api(defaultKubeConfig({ KUBECONFIG }));
  const { headers } = await api.credentials(new AbortController().signal);
  assert.deepEqual(headers, { 'Impersonate-User': 'dba', 'Impersonate-Group': ['one', 'two'] });
});

test("a long-lived client in a pod uses its service account's renewed token", async (t) => {
  const mount = join(directory, 'var/run/secrets/kubernetes.io/serviceaccount');
  mkdirSync(mount, { recursive: true });
  writeFileSync(join(mount, 'ca.crt'), '');
  const config = new (library().KubeConfig)();
  config.loadFromCluster(directory);
  const api = new Api(config);
  t.mock.timers.enable({ apis: ['Date'] });
  for (const token of ['first', 'renewed']) {
    writeFileSync(join(mount, 'token'), token);
    t.mock.timers.tick(120_000);
    const { headers } = await api.credentials(t.signal);
    assert.deepEqual(headers, { Authorization: `Bearer ${token}` });
  }
});
