import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { startCli } from '../../../harness/cli.ts';
import { COMMANDS, type CommandName } from '../commands.ts';
import { URLS } from './installation.ts';

/** The namespace of the installation on which the tests run their drills. */
export const NAMESPACE = 'holdfast-test';

/**
 * Reduces the load. A machine with two slow cores that also hosts the cluster serves about 45
 * requests per second. At the full 100, requests queue until they time out, even without a fault.
 */
const SLOWDOWN = 5;

const address = process.env['HOLDFAST_VIRTUAL_IP'] ?? '';

/**
 * The settings and URL for a test installation with a virtual IP, and a skip reason if
 * HOLDFAST_VIRTUAL_IP is unset.
 */
export const VIRTUAL_IP = {
  address,
  url: `http://${address}`,
  skip: address === '' && "HOLDFAST_VIRTUAL_IP names no unused address in the nodes' subnet",
  settings: [
    'edge.virtualIp.enabled=true',
    `edge.virtualIp.address=${address}`,
    `images.keepalived=${process.env['HOLDFAST_KEEPALIVED_IMAGE'] ?? 'holdfast-keepalived:dev'}`,
  ],
};

const REQUIRED_COMMANDS: readonly (readonly [drills: RegExp, ...CommandName[]])[] = [
  [/^(node-kill|zone-kill|all-nodes)/, 'node-kill', 'node-start'],
  [/^(node-cut|virtual-ip-cut|gateway-lost)/, 'node-cut', 'node-heal'],
  [/^(node|virtual-ip)-pause/, 'node-pause', 'node-resume'],
  [/^cpu-shortage/, 'node-throttle', 'node-unthrottle'],
  [/^api-away/, 'api-stop', 'api-start'],
];

/** Returns a skip reason if the environment lacks a command that the drill needs, or else false. */
export function missingCommands(name: string): string | false {
  const missing = REQUIRED_COMMANDS.flatMap(([drills, ...all]) => (drills.test(name) ? all : []))
    .map((command) => COMMANDS[command])
    .filter((variable) => !process.env[variable]);
  return missing.length > 0 && `requires ${missing.join(' and ')}`;
}

/** Runs a drill once through the CLI. It must pass every check except its time limits. */
export async function drill(
  t: TestContext,
  name: string,
  { url = URLS.join(), slowdown = SLOWDOWN } = {},
): Promise<void> {
  const where = ['--target', 'kubernetes', '--namespace', NAMESPACE, '--url', url];
  const options = ['--no-time-limits', `--slowdown=${slowdown}`];
  const { child, ended } = startCli(['drill', ...where, ...options, name]);
  t.signal.addEventListener('abort', () => child.kill('SIGTERM'));
  const { code, stdout, stderr } = await ended;
  for (const line of (stderr + stdout).trimEnd().split('\n')) t.diagnostic(line);
  assert.equal(code, 0, stderr + stdout);
}
