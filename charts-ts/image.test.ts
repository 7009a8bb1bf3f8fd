import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { test } from 'node:test';
import type { V1Deployment } from '@kubernetes/client-node';
import { DEFAULTS } from '../common/config/settings.ts';
import { PROGRAMS } from '../common/deployment/programs.ts';
import { ROOT } from '../common/paths.ts';
import { copyingNode } from './components/in-mysql-image.ts';
import { manifestsOf } from './synth.ts';

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
/** Matches runtime imports, but not type-only imports. */
const IMPORT =
  /^(?:import|export) (?!type )[^;]*?from '([^']+)'|import\('([^']+)'\)|^import '([^']+)'/gm;

/** Lists the source files and packages that a program loads. */
function loadedBy(entry: string): {
  readonly files: ReadonlySet<string>;
  readonly packages: ReadonlySet<string>;
} {
  const files = new Set<string>();
  const packages = new Set<string>();
  const open = [entry];
  for (let file = open.pop(); file !== undefined; file = open.pop()) {
    if (files.has(file)) continue;
    files.add(file);
    for (const [, a, b, c] of read(file).matchAll(IMPORT)) {
      const name = a ?? b ?? c ?? '';
      // The CLI loads handlers on demand. ENTRIES has those that the image offers.
      if (b !== undefined && file.startsWith('cli/') && !b.includes('/kubernetes/')) continue;
      if (name.startsWith('.')) open.push(relative(ROOT, join(ROOT, dirname(file), name)));
      else if (!isBuiltin(name)) packages.add(/^(@[^/]+\/)?[^/]+/.exec(name)?.[0] ?? name);
    }
  }
  return { files, packages };
}

const [, LAST_STAGE = ''] = read('Dockerfile').split(/^FROM (?!.* AS )/m);
const COPIED = [...LAST_STAGE.matchAll(/^COPY (\S+) \1$/gm)].map(([, path = '']) => path);

/** The packages that the Dockerfile deletes. */
const REMOVED = /rm -rf (.*)/.exec(read('Dockerfile'))?.[1]?.split(/ ?node_modules\/| /) ?? [];

test('the image omits the packages that only a local stack loads', () => {
  assert.ok(REMOVED.includes('fflate'));
});

const ENTRIES = [
  ...Object.values(PROGRAMS),
  'platform/kubernetes/data/follower-process.ts',
  'cli/in-pod.ts',
  'cli/restore/in-place.ts',
  ...['backup', 'events', 'operate', 'passwords', 'sessions', 'upgrade-mysql'].map(
    (name) => `cli/operations/${name}.ts`,
  ),
];

test("the backup pod's init container copies every source directory that the backup programs import", () => {
  const copied = copyingNode(DEFAULTS).command?.join(' ').split(' ') ?? [];
  const programs = ['backup', 'backup-command', 'restore-volume', 'export-backup', 'reader'];
  const entries = ['run.ts', ...programs.map((name) => PROGRAMS[name])];
  const files = entries.flatMap((entry) => [...loadedBy(entry).files]);
  const directories = new Set(files.map((file) => file.split('/')[0] ?? ''));
  assert.deepEqual(
    [...directories].filter((directory) => !copied.includes(directory)),
    [],
  );
});

for (const entry of ENTRIES) {
  test(`the image contains every module that ${entry} loads`, () => {
    const { files, packages } = loadedBy(entry);
    assert.ok(
      files.size > 5,
      `only ${files.size} files were found: does this test still read imports right?`,
    );
    const elsewhere = [...files].filter(
      (file) =>
        ![...COPIED, 'package.json'].some((path) => `${file}/`.startsWith(`${path}/`)) ||
        /^platform\/local\/|\/testing\/|\.test\.ts$/.test(file),
    );
    assert.deepEqual(elsewhere, []);
    const { dependencies } = JSON.parse(read('package.json')) as {
      readonly dependencies: Readonly<Record<string, string>>;
    };
    assert.deepEqual(
      [...packages].filter((name) => !Object.hasOwn(dependencies, name) || REMOVED.includes(name)),
      [],
    );
  });
}

test('the keepalived image contains every module that its pods load', () => {
  const stage = /AS keepalived\n(.*?)\nFROM/s.exec(read('Dockerfile'))?.[1] ?? assert.fail();
  const { files, packages } = loadedBy(PROGRAMS['virtual-ip']);
  assert.deepEqual(
    [...files].filter((file) => !stage.includes(`COPY ${file.split('/')[0]} `)),
    [],
  );
  assert.deepEqual(
    [...packages].filter((name) => REMOVED.includes(name)),
    [],
  );
});

test('the Dockerfile precompiles each program with the same UID and Node options that its container uses', () => {
  const pods = (Object.values(manifestsOf(DEFAULTS)).flat() as readonly V1Deployment[]).flatMap(
    ({ spec }) => spec?.template?.spec ?? [],
  );
  const commands = pods.flatMap(({ containers, securityContext }) =>
    containers
      .filter(({ image }) => image === DEFAULTS.images.holdfast)
      .map(({ command = [] }) => ({
        user: securityContext?.runAsUser,
        command: /node .*?run\.ts [a-z-]+/.exec(command.join(' '))?.[0] ?? assert.fail(),
      })),
  );
  assert.equal(commands.length, 6);
  for (const { user, command } of commands) {
    const steps = LAST_STAGE.split(/^USER /m).find((text) => text.startsWith(`${user}\n`)) ?? '';
    assert.ok(steps.includes(`${command} `), command);
  }
});

test('the image copies only paths that .dockerignore allows, and runs as a non-root user', () => {
  assert.match(read('.dockerignore'), /^\*$/m);
  for (const path of COPIED)
    assert.ok(read('.dockerignore').includes(`!${path.split('/')[0]}\n`), path);
  assert.match(LAST_STAGE, /^USER 1000$/m);
});

test('the entry point refuses a program that the image lacks, and names the remedy', () => {
  const { status, stderr } = spawnSync(process.execPath, ['run.ts', 'toString'], {
    cwd: ROOT,
    encoding: 'utf8',
  });
  assert.equal(status, 2);
  assert.match(stderr, /no program "toString"\. Use manifests and an image of the same release/);
});
