import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { DEFAULTS } from '../../common/config/settings.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { edgeFiles } from '../components/edge.ts';
import { hostsScript } from '../member-hosts.ts';
import { listening } from '../pods.ts';

/*
 * Runs the pods' scripts in a network namespace that has only IPv6, and prints the results as JSON.
 * ipv6.integration.test.ts starts it. Arguments: a directory, and the version of the nginx on the PATH.
 */

const [, , directory = '', nginxVersion = ''] = process.argv;
const run = promisify(execFile);
const WEB_PORT = 8090;
const AAAA = 28;
const HEADER_BYTES = 12;

/** Starts a DNS server that resolves every name to fd00:1::a2b, and has no A records. */
async function startNameServer(): Promise<void> {
  const socket = createSocket('udp6');
  socket.on('message', (query, { address, port }) => {
    const end = query.indexOf(0, HEADER_BYTES) + 5;
    const isAaaaQuery = query.readUInt16BE(end - 4) === AAAA;
    const header = `${query.toString('hex', 0, 2)}81800001000${isAaaaQuery ? 1 : 0}00000000`;
    const answer = isAaaaQuery ? 'c00c001c0001000000050010fd000001000000000000000000000a2b' : '';
    const response = header + query.toString('hex', HEADER_BYTES, end) + answer;
    socket.send(Buffer.from(response, 'hex'), port, address);
  });
  await once(socket.bind(53, '::1'), 'listening');
}

/** Starts a container's command with the pod's address. */
const start = ([program = '', ...args]: readonly string[], env: object = {}): ChildProcess =>
  spawn(program, args, {
    env: { ...process.env, ...env, POD_IP: 'fd00:1::a2b' },
    stdio: ['ignore', 2, 2],
  });

function startWeb(): void {
  const code = `require('http').createServer((_, out) => out.end('from web')).listen(${WEB_PORT}, process.env.HOST)`;
  const { command = [], env = [] } = listening([process.execPath, '-e', code], []);
  start(command, Object.fromEntries(env.map(({ name, value }) => [name, value])));
}

/**
 * Removes `resolve` and `keepalive_min_timeout` from the configuration if the local nginx is older
 * than 1.27.4. nginx then resolves upstream names only at startup.
 */
const forThisNginx = (text: string): string =>
  nginxVersion.localeCompare('1.27.4', 'en', { numeric: true }) >= 0
    ? text
    : text.replaceAll(' resolve ', ' ').replace(/keepalive_min_timeout .*/, '');

/**
 * Starts nginx with the pod's configuration, changing only the paths and Koa's port. The port must
 * change because nginx and Koa share one address in this test.
 */
function startEdge(): void {
  mkdirSync(join(directory, 'run'));
  for (const [name, text] of Object.entries(edgeFiles(DEFAULTS))) {
    const here = text
      .replaceAll('/run/nginx', join(directory, 'run'))
      .replaceAll('/etc/holdfast', directory)
      .replaceAll('/dev/stdout', join(directory, 'access.log'))
      .replaceAll(':8080 resolve', `:${WEB_PORT} resolve`);
    writeFileSync(join(directory, name), forThisNginx(here));
  }
  start(['sh', join(directory, 'edge.sh')]);
}

async function memberHosts(): Promise<readonly string[]> {
  const file = join(directory, 'hosts');
  await run('bash', ['-c', hostsScript(DEFAULTS), 'hosts.sh', 'create', file]);
  return readFileSync(file, 'utf8')
    .split('\n')
    .filter((line) => line.endsWith('# holdfast'));
}

async function get(port: number, path: string): Promise<string> {
  let body = '';
  const succeeds = async (): Promise<boolean> => {
    const response = await fetch(`http://[fd00:1::a2b]:${port}${path}`);
    body = await response.text();
    return response.ok;
  };
  await waitFor(`${path} on port ${port}`, succeeds, 60_000, 200);
  return body;
}

await startNameServer();
startWeb();
startEdge();
const results = {
  hosts: await memberHosts(),
  health: await get(8081, '/healthz'),
  proxied: await get(8080, '/api/property'),
};
// This process is PID 1 of its namespace, so its exit also kills the servers.
process.stdout.write(JSON.stringify(results), () => process.exit(0));
