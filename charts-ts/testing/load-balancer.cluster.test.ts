import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { settingsFrom } from '../../common/config/settings.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { slowTest } from '../../testing/tiers.ts';
import { manifestsOf } from '../synth.ts';
import { removeNamespace, kubectl } from './namespace.ts';

/*
 * One nginx pod behind a Service of type LoadBalancer. The test takes the place of the load
 * balancer, so it must be able to reach the addresses of the nodes.
 */

const NAMESPACE = 'holdfast-balanced';
/**
 * How long the simulated load balancer keeps using a node after the node's health check has failed.
 */
const REMOVAL_MS = 20_000;

/** Sends a request on a new connection, and returns the HTTP status code. */
async function statusOf(host: string, port: number, request: string): Promise<string> {
  const socket = connect({ host, port, signal: AbortSignal.timeout(5000) });
  socket.write(`${request}\r\n\r\n`);
  return /^HTTP\S+ (\d+)/.exec(await text(socket))?.[1] ?? 'none';
}

slowTest(
  'a terminating nginx pod keeps serving until a slow load balancer stops sending it traffic',
  { timeout: 300_000 },
  async (t) => {
    const run = (...args: string[]): string => kubectl(['-n', NAMESPACE, ...args]).out;
    const edge = { service: 'LoadBalancer', serviceAnnotations: { 'example.com/internal': true } };
    const api = { auth: 'all', tokensSecret: 'tokens' };
    const files = manifestsOf(settingsFrom([{ namespace: NAMESPACE, edge, api }]));
    const of = (file: string): readonly unknown[] => files[`${file}.yaml`] ?? assert.fail(file);
    kubectl(
      ['apply', '-f', '-'],
      ['00-namespace', '20-settings', '30-network', '80-edge'].flatMap(of),
    );
    t.after(() => removeNamespace(NAMESPACE));
    run('rollout', 'status', 'deployment/edge');
    const field = (object: string, path: string): string =>
      run('get', object, '-o', `jsonpath={${path}}`);
    assert.equal(
      field('service/edge', String.raw`.metadata.annotations.example\.com/internal`),
      'true',
    );
    const node = field('pods', '.items[0].status.hostIP');
    const [port, healthPort] = ['.spec.ports[0].nodePort', '.spec.healthCheckNodePort'].map(
      (path) => Number(field('service/edge', path)),
    );
    assert.ok(port !== undefined && healthPort !== undefined);
    const health = (): Promise<string> => statusOf(node, healthPort, 'GET /healthz HTTP/1.0');
    // nginx rejects this malformed request itself, so the test needs no Koa process.
    const request = (): Promise<string> => statusOf(node, port, 'GET /% HTTP/1.0');
    await waitFor(
      'the node to serve',
      async () => (await health()) === '200' && (await request()) === '400',
      60_000,
      250,
    );

    run('scale', 'deployment/edge', '--replicas=0');
    await waitFor('the health check to fail', async () => (await health()) === '503', 60_000, 100);
    const removedAt = performance.now() + REMOVAL_MS;
    let served = 0;
    for (; performance.now() < removedAt; served += 1) {
      assert.equal(await request(), '400');
      await sleep(100);
    }
    t.diagnostic(`${served} new connections were served after the health check had failed`);
    run('wait', '--for=delete', 'pods', '--all', '--timeout=55s');
  },
);
