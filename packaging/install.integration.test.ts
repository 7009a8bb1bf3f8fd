import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync, existsSync, globSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, test, type TestContext } from 'node:test';
import { ROOT } from '../common/paths.ts';
import { reservePorts } from '../drills/harness/ports.ts';
import { waitFor } from '../drills/harness/wait.ts';
import { lazy } from '../testing/fixtures/lazy.ts';
import { slowTest } from '../testing/tiers.ts';
import { brokenLinksIn } from './testing/links.ts';
import { User } from './testing/user.ts';

const LONG = { timeout: 600_000 };
const user = new User();
after(() => user.remove());

const FOR_CONTRIBUTORS = /CONTRIBUTING\.md|\badr\/|\b(architecture|release-check|testing)\.md/;
const GIT_URL = `git+file://${user.repository}`;

/** Runs `npm pack` in a fresh clone, and returns the tarball's path. */
const tarball = lazy(async () => {
  const { stdout } = await user.run(
    user.home,
    'git clone -q repository packed && cd packed && npm pack --silent',
  );
  return join(user.home, 'packed', stdout.trim());
});

/**
 * Installs the package into a new directory. Returns an empty working directory, and the installed
 * holdfast command.
 */
async function install(name: string, source: string, scope: 'local' | 'global') {
  const cwd = user.directory(name);
  const prefix = join(user.home, `${name}-prefix`);
  const options = scope === 'global' ? `--global --prefix ${prefix}` : '--prefix .';
  const { stderr } = await user.run(cwd, `npm install ${options} ${source}`);
  assert.doesNotMatch(stderr, /EBADENGINE/);
  return {
    cwd,
    holdfast: scope === 'global' ? join(prefix, 'bin/holdfast') : 'npx --no -- holdfast',
  };
}

/** A project that has installed the tarball, with the package's directory and its files. */
const project = lazy(async () => {
  const installed = await install('tarball-local', await tarball(), 'local');
  const root = join(installed.cwd, 'node_modules/holdfast');
  return { ...installed, root, packed: globSync('{*,!(node_modules)/**/*}', { cwd: root }) };
});

/** Starts a stack, checks the API and the dashboard, runs `meanwhile`, and stops the stack. */
async function checkStart(
  t: TestContext,
  {
    cwd,
    holdfast,
    start = `HOLDFAST_BACKUP_ENABLED=false ${holdfast} start`,
  }: { cwd: string; holdfast: string; start?: string },
  meanwhile?: (env: Record<string, string>) => Promise<void>,
): Promise<void> {
  const base = await reservePorts();
  const env = { PORT: String(base + 95), HOLDFAST_BASE_PORT: String(base) };
  const child = user.start(cwd, start, env);
  const closed = once(child, 'close');
  t.after(async () => {
    if (child.exitCode === null) await user.run(cwd, `${holdfast} stop`, env);
    await closed;
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', (text) => (output += text));
  const dashboardUrl = () => /(?:dashboard|break it).*?(http:\S+)/i.exec(output)?.[1];
  const hasStarted = async () => dashboardUrl() !== undefined || child.exitCode !== null;
  await waitFor('the stack to start', hasStarted, 180_000);
  assert.equal(child.exitCode, null, output);

  const response = await fetch(`http://127.0.0.1:${env.PORT}/api/property`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: '{"address":"1 Main Street"}',
  });
  assert.equal(response.status, 201, output);
  await checkDashboard(new URL(dashboardUrl() ?? ''));
  assert.ok(existsSync(join(cwd, '.data/secrets.json')), 'the data is in the working directory');
  await meanwhile?.(env);
  await user.run(cwd, `${holdfast} stop`, env);
  await closed;
}

/** Loads the page and every module that it imports. */
async function checkDashboard(url: URL): Promise<void> {
  const urls = new Set([url.href]);
  for (const href of urls) {
    const response = await fetch(href);
    assert.equal(response.status, 200, href);
    const links = (await response.text()).matchAll(/(?:src=|href=|from )["']([./][^"']+\.\w+)/g);
    for (const [, path = ''] of links) urls.add(new URL(path, href).href);
  }
  assert.ok(urls.size > 10, [...urls].join(' '));
}

async function checkSynth({ cwd, holdfast }: { cwd: string; holdfast: string }): Promise<void> {
  await user.run(cwd, `${holdfast} synth`);
  assert.equal(readdirSync(join(cwd, 'dist')).length, 10);
  assert.match(readFileSync(join(cwd, 'dist/50-mysql.yaml'), 'utf8'), /^kind: StatefulSet$/m);
}

/**
 * Compiles and runs a TypeScript project that imports the package's MySQL client and cdk8s
 * constructs, against a running stack.
 */
async function checkExports(cwd: string, env: Record<string, string>): Promise<void> {
  cpSync(join(import.meta.dirname, 'consumer.ts.txt'), join(cwd, 'main.mts'));
  const tsc = join(user.home, 'packed/node_modules/typescript/bin/tsc');
  const options = '--strict --module nodenext --target es2022 --types node --skipLibCheck false';
  await user.run(cwd, `node ${tsc} ${options} main.mts >&2`);
  const { stdout } = await user.run(cwd, 'node main.mjs', env);
  assert.deepEqual(JSON.parse(stdout), {
    replicas: 5,
    namespaces: ['shop', 'none'],
    team: 'a',
    rows: [{ address: '2 Main Street' }],
  });
}

/** The modules that a compiled file imports by a relative path, or starts as programs. */
function modulesUsedBy(root: string, file: string): readonly string[] {
  const code = readFileSync(join(root, file), 'utf8');
  const imported = [...code.matchAll(/(?:from |import\()["'](\.[^"']+\.c?js)["']/g)];
  const started = [...code.matchAll(/programPath\(["']([^"']+)\.ts["']/g)];
  return [
    ...imported.map(([, path = '']) => join(dirname(file), path)),
    ...started.map(([, path = '']) => `lib/${path}.js`),
  ];
}

/** Kills the primary under the example client, then runs a drill, as the README does. */
async function checkQuickStart(
  cwd: string,
  holdfast: string,
  env: Record<string, string>,
): Promise<void> {
  const { stdout: url } = await user.run(cwd, `${holdfast} database create shop`, env);
  const client = 'exec node node_modules/holdfast/examples/node/counter.mjs 2>&1';
  using counter = user.start(cwd, client, { DATABASE_URL: url.trim() });
  const kill = `kill -9 $(${holdfast} status | awk '$2 == "primary" { print $4 }')`;
  const servers = new Set<string>();
  for await (const line of createInterface(counter.stdout ?? assert.fail())) {
    const server = /^(\d+) writes, counter \1, server (\d+)$/.exec(line)?.[2];
    assert.ok(server, line);
    if (servers.size === 0) await user.run(cwd, kill, env);
    if (servers.add(server).size === 2) break;
  }
  assert.equal(servers.size, 2);
  await user.run(cwd, `${holdfast} drill mysql-primary-kill --here --no-time-limits >&2`, env);
}

test(
  'after the npm tarball is installed into a project, holdfast start, the dashboard, holdfast synth and library imports work',
  LONG,
  async (t) => {
    const installed = await project();
    await checkSynth(installed);
    await checkStart(t, installed, (env) => checkExports(installed.cwd, env));
  },
);

test(
  'the npm package contains every file that the Dockerfile copies, and no tests',
  LONG,
  async () => {
    const { root } = await project();
    const files = { cwd: root };
    assert.deepEqual(globSync('!(node_modules)/**/*.test.*', files), []);
    const copied = [...readFileSync(join(ROOT, 'Dockerfile'), 'utf8').matchAll(/^COPY (\w.*) /gm)];
    const sources = copied.flatMap(([, names = '']) => names.split(' '));
    assert.ok(sources.includes('operator'));
    assert.deepEqual(
      sources.filter((name) => globSync(name, files).length === 0),
      [],
    );
  },
);

test(
  'the npm package has no test helpers, and no test suites that need a git checkout',
  LONG,
  async () => {
    const { packed } = await project();
    const unwanted = /(^|\/)(testing|fixtures|snapshots)[/.]|^lib\/cli\/.*\.d\.ts$/;
    assert.deepEqual(
      packed.filter((file) => unwanted.test(file)),
      [],
    );
  },
);

test('the npm package contains every module that its code imports or starts', LONG, async () => {
  const { root, packed } = await project();
  const modules = packed.filter((file) => /^lib\/.*\.js$/.test(file));
  const needed = modules.flatMap((file) => modulesUsedBy(root, file));
  assert.ok(needed.includes('lib/operator/main.js'));
  assert.deepEqual(
    needed.filter((file) => !existsSync(join(root, file))),
    [],
  );
});

test(
  'the npm package contains every file and heading that its documentation links to, except pages for contributors',
  LONG,
  async () => {
    const { root, packed } = await project();
    const documents = packed.filter((file) => file.endsWith('.md'));
    assert.ok(documents.includes('README.md') && documents.includes('docs/guides/install.md'));
    assert.deepEqual(
      documents.filter((file) => FOR_CONTRIBUTORS.test(file)),
      [],
    );
    assert.deepEqual(
      brokenLinksIn(root, documents).filter((link) => !FOR_CONTRIBUTORS.test(link)),
      [],
    );
  },
);

slowTest(
  "the README's quick start works after the npm tarball is installed into a project",
  LONG,
  async (t) => {
    const installed = await install('quick-start', await tarball(), 'local');
    await checkStart(t, { ...installed, start: `${installed.holdfast} start` }, (env) =>
      checkQuickStart(installed.cwd, installed.holdfast, env),
    );
  },
);

for (const scope of ['global', 'local'] as const)
  slowTest(
    `after a ${scope} install from a git URL, holdfast start, the dashboard and holdfast synth work`,
    LONG,
    async (t) => {
      const installed = await install(`git-${scope}`, GIT_URL, scope);
      await checkSynth(installed);
      await checkStart(t, installed);
    },
  );

slowTest(
  "after a global install of a fresh clone's npm tarball, the dashboard and the commands start, synth, drill and chaos work",
  LONG,
  async (t) => {
    const installed = await install('tarball-global', await tarball(), 'global');
    const { cwd, holdfast } = installed;
    await checkSynth(installed);
    await checkStart(t, installed);
    await user.run(cwd, `${holdfast} drill mysql-primary-kill --no-time-limits >&2`);
    assert.equal(globSync('drill-reports/*.jsonl', { cwd }).length, 1);
    await user.run(cwd, `${holdfast} chaos --sql-only --rounds 1 --slack 20 >&2`);
  },
);

slowTest('a checkout starts after npm ci --omit=dev, without a build', LONG, async (t) => {
  const cwd = join(user.home, 'checkout');
  await user.run(user.home, 'git clone -q repository checkout && cd checkout && npm ci --omit=dev');
  assert.equal(existsSync(join(cwd, 'lib')), false);
  await checkStart(t, { cwd, holdfast: 'npx --no -- holdfast', start: 'npm start' });
});
