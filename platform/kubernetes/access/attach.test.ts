import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { isatty } from 'node:tty';
import { Api } from '../../../common/kubernetes-client/api.ts';
import { Kube } from '../../../common/kubernetes-client/client.ts';
import { library } from '../../../common/kubernetes-client/kubeconfig.ts';
import { attach, dispenseWithKubectl } from './attach.ts';

const skip = isatty(0) && 'needs a standard input that is not a terminal';

test('piped input requests no terminal, which would echo it and never end', { skip }, async (t) => {
  let query;
  const server = createServer((request, response) => {
    query = new URL(request.url, 'http://localhost').searchParams;
    response.writeHead(404, { connection: 'close' }).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const config = new (library().KubeConfig)();
  config.loadFromClusterAndUser(
    { name: 'test', server: `http://127.0.0.1:${server.address().port}`, skipTLSVerify: true },
    { name: 'test' },
  );
  dispenseWithKubectl();
  const where = { pod: 'mysql-0', container: 'mysql' };
  await assert.rejects(
    attach(new Kube('shop', new Api(config)), where, ['mysql'], { stdin: true }),
    /HTTP 404/,
  );
  assert.deepEqual([query.get('stdin'), query.get('tty')], ['true', 'false']);
});
