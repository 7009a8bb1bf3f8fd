import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { signalGroup } from '../../common/system/processes.ts';
import { pathsIn, portsFrom } from '../../platform/local/stack/layout.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { TestStack } from '../harness/test-stack.ts';
import { Clients } from './fixtures/clients.ts';
import { cutOff, NEEDS_ROOT, OwnDisk, pause, slowDown } from './fixtures/faults.ts';
import { untilHealed, untilNamed } from './fixtures/status.ts';

/* Each partial failure of each process, on one stack. The diagnostics give the recovery times. */

const OPTIONS = { skip: NEEDS_ROOT, timeout: 300_000 };
/** Longer than a write's deadline. */
const LONG_PAUSE_MS = 12_000;

const stack = await TestStack.create({
  env: { BACKUP_REPOSITORY: temporaryDirectory('holdfast-repository-') },
});
const paths = pathsIn(stack.dataDir);
const ports = portsFrom(stack.config.basePort);
const disks = new DisposableStack();
let clients: Clients;

before(async () => {
  if (NEEDS_ROOT) return;
  await stack.start();
  await stack.output('database', 'create', 'shop');
  await stack.until('the first backup', ({ backup }) => typeof backup?.provenAt === 'string');
  clients = new Clients(stack.url, await stack.loginOf('shop'));
  await clients.start();
});
after(async () => {
  await clients?.stop();
  await stack.kill();
  disks.dispose();
  await stack.discard();
});

const MYSQL = [0, 1, 2].map(ports.mysql);
const REDIS = [0, 1, 2].map(ports.redis);
const NO_PRIMARY = 'is withdrawn from service, because it cannot reach the MySQL primary';

/** Each process, with the ports of its next layer, and what the status says without them. */
const LAYERS = [
  {
    kind: 'nginx',
    next: [0, 1].map(ports.web),
    cut: 'is withdrawn from service, because it cannot connect to any API process',
  },
  { kind: 'web', next: MYSQL, cut: NO_PRIMARY, files: paths.redisAddresses(false) },
  { kind: 'gateway', next: MYSQL, cut: NO_PRIMARY },
  { kind: 'redis', next: REDIS, cut: 'cannot replicate from the Redis master' },
  { kind: 'sentinel', next: REDIS, cut: 'cannot reach the Redis master' },
  { kind: 'backup', next: MYSQL, cut: 'cannot reach any MySQL member' },
];

interface Victim {
  readonly name: string;
  readonly pid: number;
  readonly layer: (typeof LAYERS)[number];
}

async function victimIn(layer: Victim['layer'], redisRole = 'master'): Promise<Victim> {
  const { name, pid } =
    (await stack.status()).processes.find(
      ({ kind, role }) => kind === layer.kind && (kind !== 'redis' || role === redisRole),
    ) ?? assert.fail(`There is no ${layer.kind}`);
  return { name, pid: pid ?? assert.fail(`${name} is not running`), layer };
}

async function moveToOwnDisk({ name, pid }: Victim): Promise<OwnDisk> {
  signalGroup(pid, 'SIGSTOP');
  const disk = disks.use(new OwnDisk(paths.process(name), paths.log(name)));
  signalGroup(pid, 'SIGKILL');
  await stack.until('the restart', ({ processes }) => processes.every((one) => one.pid !== pid));
  await untilHealed(stack.status);
  await clients.untilServed(performance.now());
  return disk;
}

const FAULTS = [
  {
    fault: 'is cut off from the next layer',
    redisRole: 'replica',
    inject: ({ pid, layer }: Victim) => cutOff(pid, layer.next),
    cause: ({ layer }: Victim) => layer.cut,
  },
  {
    fault: 'loses its working files',
    inject: ({ name, layer }: Victim) => {
      rmSync(layer.files ?? paths.process(name), { recursive: true, maxRetries: 5 });
      return undefined;
    },
    // All API processes share their file, so either may notice first.
    cause: () => 'has lost /',
    isShared: true,
  },
  {
    fault: 'is slow',
    inject: ({ pid }: Victim) => slowDown(pid),
    cause: () => '.*(responds slowly|does not respond)',
  },
  {
    fault: 'resumes after a long pause',
    inject: ({ pid }: Victim) => pause(pid),
    cause: () => '.*(did|does) not respond',
    lastsMs: LONG_PAUSE_MS,
  },
  {
    fault: 'has a full disk',
    needsDisk: true,
    inject: (_: Victim, disk?: OwnDisk) => disk?.fill(),
    cause: () => 'has a full disk',
  },
];

for (const { fault, inject, cause, redisRole, needsDisk, isShared, lastsMs = 0 } of FAULTS)
  for (const layer of LAYERS)
    test(`${layer.kind} ${fault}`, OPTIONS, async (t) => {
      await untilHealed(stack.status);
      const victim = await victimIn(layer, redisRole);
      const disk = needsDisk ? await moveToOwnDisk(victim) : undefined;
      const { restarts } = await stack.processNamed(victim.name);
      const [at, began] = [Date.now(), performance.now()];
      {
        using _fault = inject(victim, disk);
        const name = isShared ? `${layer.kind}\\S*` : victim.name;
        await untilNamed(stack.status, new RegExp(`^${name} ${cause(victim)}`), at);
        const namedMs = Math.round(performance.now() - began);
        const failedMs = await clients.untilServed(began);
        t.diagnostic(
          `named after ${namedMs} ms; the last failed request began after ${failedMs} ms`,
        );
        await sleep(Math.max(0, began + lastsMs - performance.now()));
      }
      await untilHealed(stack.status);
      if (needsDisk) assert.equal((await stack.processNamed(victim.name)).restarts, restarts);
    });

test('no write was lost or duplicated, no read was stale, and backups work', OPTIONS, async () => {
  await clients.untilServed(performance.now());
  await clients.stop();
  await clients.assertConsistent(await stack.query('SELECT address FROM holdfast.property'));
  assert.match(await stack.output('backup'), /verified/);
  assert.match(
    await stack.output('doctor'),
    /succeeded through gateway-0, gateway-1, nginx-0, nginx-1/,
  );
});
