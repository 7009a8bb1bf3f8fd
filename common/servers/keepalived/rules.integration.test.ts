import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { createInterface } from 'node:readline';
import { test, type TestContext } from 'node:test';
import { asEnvironment, freeConfig } from '../../../drills/harness/cli.ts';
import { loadLocalConfig } from '../../../platform/local/stack/config.ts';
import type { Namespace } from '../../../platform/local/virtual-ip/namespaces.ts';
import { openVirtualNetwork } from '../../../platform/local/virtual-ip/network.ts';
import { nodeSettings } from '../../../platform/local/virtual-ip/node.ts';
import { CACHE_DIR } from '../../paths.ts';
import { argvOf, run } from '../../system/run.ts';
import { KernelState } from './kernel.ts';

const skip =
  (spawnSync('unshare', ['-Urn', 'true']).status !== 0 && 'needs user namespaces') ||
  (spawnSync('perl', ['-MSocket', '-e1']).status !== 0 && 'needs Perl, for a raw socket');

const SERVER = `net.createServer((socket) => {
  socket.on('error', () => {}).on('data', () => socket.write('served\\n')).write('accepted\\n');
}).listen(process.argv[1], '0.0.0.0', () => console.log('listening'));
process.stdin.on('end', () => process.exit()).resume();`;

const CLIENT = `const socket = net.connect(process.argv[1], process.argv[2]);
socket.on('error', ({ code }) => console.log(code));
process.stdin.on('end', () => process.exit()).pipe(socket).pipe(process.stdout);`;

/**
 * Sends one VRRPv3 header. The peer runs no keepalived, so it responds with ICMP "protocol
 * unreachable", which shows that the packet has passed its rules.
 */
const ADVERTISE = `socket(S, AF_INET, SOCK_RAW, 112) or die $!;
connect(S, pack_sockaddr_in(0, inet_aton($ARGV[0]))) or die $!;
send(S, pack('C4n2', 0x31, $ARGV[1], 100, 0, 10, 0), 0) or die $!;
recv(S, $_, 1, 0);`;

function startScript(t: TestContext, namespace: Namespace, ...script: string[]) {
  const [program = '', ...args] = namespace.enter([process.execPath, '-e', ...script]);
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  t.after(() => child.kill());
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return { stdin: child.stdin, nextLine: async () => String((await lines.next()).value) };
}

/** Opens a connection to node 0, and routes its packets to node 1. No node has a responding peer. */
async function moveConnection(t: TestContext) {
  const env = { ...asEnvironment(await freeConfig()), HOLDFAST_EDGE_VIRTUAL_IP_ENABLED: 'true' };
  const config = loadLocalConfig({ env, directory: import.meta.dirname });
  const network = await openVirtualNetwork(config, { cacheDir: CACHE_DIR, report: () => {} });
  const { programs, hub, nodes } = network ?? assert.fail('The virtual IP is off');
  const namespace = (index: number) => nodes[index] ?? assert.fail(`No node ${index}`);
  const node = (index: number) => nodeSettings(config, index);
  const { virtualIp, routerId } = node(0);
  const routeTo = (index: number) => {
    const args = ['route', 'replace', virtualIp, 'via', node(index).address];
    return run(argvOf(hub.program(programs.ip), args), { env: programs.ip.env });
  };
  for (const index of [0, 1, 2]) {
    const kernel = new KernelState({ ...programs, nft: namespace(index).program(programs.nft) });
    await kernel.applyRules(node(index), []);
  }
  const port = String(config.httpPort);
  assert.equal(await startScript(t, namespace(0), SERVER, port).nextLine(), 'listening');
  await routeTo(0);
  const client = startScript(t, hub, CLIENT, port, virtualIp);
  assert.equal(await client.nextLine(), 'accepted');
  await routeTo(1);
  const advertise = ['perl', '-MSocket', '-e', ADVERTISE, node(1).address, String(routerId)];
  return {
    advertiseFrom: (index: number) => run(namespace(index).enter(advertise), { signal: t.signal }),
    request: () => {
      client.stdin.write('?');
      return client.nextLine();
    },
  };
}

test('a node without responding peers relays to the latest advertiser', { skip }, async (t) => {
  const { advertiseFrom, request } = await moveConnection(t);
  await advertiseFrom(2);
  await advertiseFrom(0);
  assert.equal(await request(), 'served');
});

test(
  'a node resets an unknown connection if no peer responds or advertises',
  { skip },
  async (t) => {
    const { request } = await moveConnection(t);
    assert.equal(await request(), 'ECONNRESET');
  },
);
