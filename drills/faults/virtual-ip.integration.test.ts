import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, mkdirSync, readFileSync, statSync, cpSync, existsSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../common/async/wait.ts';
import { CACHE_DIR, programPath } from '../../common/paths.ts';
import { signalGroup, stateOf } from '../../common/system/processes.ts';
import { argvOf } from '../../common/system/run.ts';
import { findPrograms, findVrrpPrograms } from '../../platform/local/programs/programs.ts';
import { portsFrom } from '../../platform/local/stack/layout.ts';
import { relayFileIn } from '../../platform/local/virtual-ip/specs.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { slowTest } from '../../testing/tiers.ts';
import { asEnvironment, freeConfig, startCli, stdoutOf } from '../harness/cli.ts';
import { Stack } from '../stack/stack.ts';
import { Visitors } from './visitors.ts';

const MAIN = programPath('cli/main.ts');
const CUT = programPath('platform/local/virtual-ip/cut.ts');
const NOBODY = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : undefined;
const TIMEOUT_MS = 180_000;

const succeeds = (program: string, ...args: string[]) =>
  spawnSync(program, args, { ...NOBODY, cwd: '/' }).status === 0;

const skip =
  (!succeeds('unshare', '--user', '--map-root-user', '--net', 'true') &&
    'needs unprivileged user namespaces') ||
  (!succeeds('test', '-r', MAIN, '-a', '-x', process.execPath) &&
    'needs a checkout and a Node that other users can read');

slowTest(
  'in a stack started by a non-root user, the virtual IP moves between nginx instances without a failed request',
  { skip, timeout: 600_000 },
  async (t) => {
    const fetching = { cacheDir: CACHE_DIR, report: () => {} };
    await findPrograms(fetching);
    await findVrrpPrograms(fetching);
    const home = temporaryDirectory('holdfast-vip-');
    const dataDir = join(home, 'data');
    const cacheDir = join(home, 'cache');
    // Copy the cache: by default it is in root's home directory, which other users cannot read.
    mkdirSync(cacheDir);
    for (const product of ['mysql', 'redis', 'nginx', 'keepalived', 'nftables', 'iproute2']) {
      const from = join(CACHE_DIR, 'programs', product);
      const to = join(cacheDir, 'programs', product);
      if (existsSync(from)) cpSync(from, to, { recursive: true, verbatimSymlinks: true });
    }
    if (NOBODY) for (const path of [home, cacheDir]) chownSync(path, NOBODY.uid, NOBODY.gid);

    const config = await freeConfig();
    const env = {
      ...process.env,
      ...asEnvironment(config),
      HOME: home,
      TMPDIR: home,
      HOLDFAST_CACHE_DIR: cacheDir,
      HOLDFAST_EDGE_VIRTUAL_IP_ENABLED: 'true',
    };
    const priorities = ['--set', 'edge.virtualIp.priorities=200,150,250'];
    const supervisor = spawn(process.execPath, [MAIN, 'start', '--data', dataDir, ...priorities], {
      ...NOBODY,
      cwd: home,
      env,
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    const exited = once(supervisor, 'exit');
    const visitors = new Visitors([`http://127.0.0.1:${config.httpPort}`]);
    t.after(async () => {
      supervisor.kill('SIGTERM');
      await Promise.all([exited, visitors.replace(0)]);
    });
    const stack = await until(
      { what: 'The start', timeoutMs: TIMEOUT_MS, everyMs: 200 },
      async () => (supervisor.exitCode === null ? Stack.find(dataDir) : 'exited'),
    );
    assert.ok(stack !== 'exited');
    await stack.waitForHealth(TIMEOUT_MS, t.signal);

    const states = (...expected: string[]) =>
      until(
        { what: `Waiting for ${expected.join()}`, timeoutMs: TIMEOUT_MS, everyMs: 200 },
        async () => {
          const { virtualIp } = await stack.status();
          return virtualIp?.nodes.map(({ state }) => state).join() === expected.join()
            ? virtualIp
            : null;
        },
      );
    const pidOf = async (name: string) => (await stack.process(name))?.pid ?? assert.fail(name);
    const cli = (...args: string[]) => stdoutOf(startCli([...args, '--data', dataDir]));
    const metrics = async (index: number) =>
      (
        await fetch(`http://127.0.0.1:${portsFrom(config.basePort).keepalived(index)}/metrics`)
      ).text();

    await t.test('the nginx with the higher VRRP priority holds the virtual IP', async () => {
      assert.deepEqual(await states('master', 'backup'), {
        address: '198.51.100.200',
        holder: 'nginx-0',
        nodes: [
          { name: 'nginx-0', priority: 200, state: 'master' },
          { name: 'nginx-1', priority: 150, state: 'backup' },
        ],
      });
      assert.match(await metrics(0), /^holdfast_virtual_ip_held\{.*nginx="nginx-0"\} 1$/m);
      assert.match(await metrics(1), /^holdfast_virtual_ip_held\{.*nginx="nginx-1"\} 0$/m);
      assert.match(await cli('status'), /virtual IP 198\.51\.100\.200: held by nginx-0/);
    });

    await t.test(
      'running a virtual IP needs no root process, and adds no network interface to the host',
      async () => {
        for (const name of ['relay', 'nginx-0', 'keepalived-0'])
          assert.notEqual(statSync(`/proc/${await pidOf(name)}`).uid, 0, name);
        assert.equal(networkInterfaces()['front'], undefined);
      },
    );

    await t.test(
      'a paused keepalived master is not restarted, and after resuming it reclaims the virtual IP with no connection reset',
      async () => {
        const pids = [await pidOf('keepalived-0'), await pidOf('nginx-0')];
        for (const pid of pids) signalGroup(pid, 'SIGSTOP');
        assert.equal((await states('unknown', 'master')).holder, 'nginx-1');
        await visitors.replace(4);
        // Wait longer than the supervisor's timeout for a hung process, to show that a deliberately
        // paused process is not restarted.
        await sleep(3500);
        assert.deepEqual(pids.map(stateOf), ['stopped', 'stopped']);
        const { events } = await stack.status();
        assert.ok(events.some(({ text }) => text.startsWith('nginx-1 holds the virtual IP')));
        for (const pid of pids.toReversed()) signalGroup(pid, 'SIGCONT');
        await states('master', 'backup');
        await sleep(500);
        visitors.verdict();
      },
    );

    await t.test(
      'the virtual IP moves to a newly added third nginx, and moves to nginx-0 when the third nginx is removed',
      async () => {
        await cli('scale', 'edge=3');
        await states('backup', 'backup', 'master');
        // The open connections still belong to nginx-1, so their packets are now forwarded through
        // all three nodes.
        await sleep(500);
        await visitors.replace(4);
        await cli('scale', 'edge=2');
        await states('master', 'backup');
        visitors.verdict();
      },
    );

    await t.test(
      'holdfast reload applies new VRRP priorities, which moves the virtual IP',
      async () => {
        await cli('reload', '--set', 'edge.virtualIp.priorities=100,150');
        assert.equal((await states('backup', 'master')).nodes[0]?.priority, 100);
        await visitors.replace(0);
        visitors.verdict();
      },
    );

    await t.test(
      'a node that takes over the virtual IP responds to ARP requests, even though the only other keepalived node is unreachable',
      async () => {
        await cli('reload', '--set', 'edge.virtualIp.priorities=200,150');
        await states('master', 'backup');
        // Cut nginx-0 off the network. A child process does this as the stack's user, because only
        // that user has privileges in the network namespaces.
        const cut = `(await import(process.argv[1])).setCut(process.argv[2], 0, true)`;
        assert.ok(succeeds(process.execPath, '-e', cut, CUT, dataDir));
        await states('master', 'master');
        const { ip } = await findVrrpPrograms({ ...fetching, cacheDir });
        const { enterHub } = JSON.parse(readFileSync(relayFileIn(dataDir), 'utf8'));
        const enterNode = ['nsenter', `--target=${await pidOf('keepalived-1')}`, '--user', '--net'];
        for (const enter of [[...enterNode, '--preserve-credentials'], enterHub]) {
          assert.ok(succeeds(...enter, ...argvOf(ip, ['neighbor', 'flush', 'dev', 'front'])));
          await sleep(1000);
        }
        assert.equal((await fetch(`${stack.urls[0]}/api/property`)).status, 200);
      },
    );
  },
);
