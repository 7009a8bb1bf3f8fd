import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { CACHE_DIR, ROOT } from '../../common/paths.ts';
import { memberDirectory } from '../../common/servers/mysql/files.ts';
import { fetchJson } from '../../common/system/http.ts';
import { run } from '../../common/system/run.ts';
import { startPrivateMysqld } from '../../data/backup/private-mysqld.ts';
import { asEnvironment, freeConfig, startCli } from '../../drills/harness/cli.ts';
import { killStack } from '../../drills/harness/stack.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { pathsIn, portsFrom } from '../../platform/local/stack/layout.ts';
import type { StackStatus } from '../../platform/status/view.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { testPrograms } from '../harness/servers.ts';

const START_MS = 120_000;

/** The commit of a release, from commits.tsv. */
export const commitOf = (version: string): string =>
  readFileSync(join(import.meta.dirname, 'commits.tsv'), 'utf8')
    .split('\n')
    .find((line) => line.startsWith(`${version}\t`))
    ?.split('\t')[1] ?? assert.fail(`Add ${version} to commits.tsv.`);

/** Test options that skip the test if this clone lacks the commit. */
export const requiring = (commit: string) => ({
  timeout: 400_000,
  skip:
    spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: ROOT }).status !== 0 &&
    `requires commit ${commit} in a full git clone: run git fetch --unshallow`,
});

interface Manifest {
  readonly version: string;
  readonly dependencies: Readonly<Record<string, string>>;
}

const manifestIn = (directory: string): Manifest =>
  JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')) as Manifest;

/** Whether this checkout has a package, in the same major version if the range allows any. */
function isInstalled([name, range]: readonly [string, string]): boolean {
  const directory = join(ROOT, 'node_modules', name);
  const prefix = /^\^((?:0\.)?\d+)/.exec(range)?.[1] ?? range;
  return existsSync(directory) && `${manifestIn(directory).version}.`.startsWith(`${prefix}.`);
}

/** Shares this checkout's packages, and their compile cache, if the release accepts their versions. */
async function installDependencies(cwd: string): Promise<void> {
  if (Object.entries(manifestIn(cwd).dependencies).every(isInstalled))
    return symlinkSync(join(ROOT, 'node_modules'), join(cwd, 'node_modules'));
  // The optional packages of a release are Node binaries. Skip them, and run the release on the current Node.
  const flags = ['--omit=optional', '--ignore-scripts', '--no-audit', '--prefer-offline'];
  await run(['npm', 'ci', '--include=dev', ...flags], { cwd });
}

/**
 * Checks out a release, installs its dependencies and returns the directory, which is cached
 * between runs.
 */
export async function checkOut(commit: string): Promise<string> {
  // The release may link to this checkout's packages, and several checkouts may share the cache.
  const key = hash('sha256', JSON.stringify([ROOT, manifestIn(ROOT).dependencies])).slice(0, 8);
  const directory = join(CACHE_DIR, 'releases', `${commit}-${key}`);
  if (existsSync(directory)) return directory;
  mkdirSync(join(CACHE_DIR, 'releases'), { recursive: true });
  const cwd = mkdtempSync(`${directory}-`);
  try {
    await run(['git', 'archive', '--output', join(cwd, 'release.tar'), commit], { cwd: ROOT });
    await run(['tar', '-xf', 'release.tar'], { cwd });
    await installDependencies(cwd);
    // Reuse the server binaries of the other tests, to avoid a second download.
    mkdirSync(join(cwd, '.cache/programs'), { recursive: true });
    for (const name of ['mysql', 'redis', 'nginx', 'restic']) {
      const program = join(CACHE_DIR, 'programs', name);
      if (existsSync(program)) symlinkSync(program, join(cwd, '.cache/programs', name));
    }
    renameSync(cwd, directory);
  } catch (error) {
    // The rename fails if a concurrent test has checked out the same release first.
    if (!existsSync(directory)) throw error;
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
  return directory;
}

/** Creates a temporary directory and picks free ports for running one stack at a time. */
export async function openWorkspace(t: TestContext) {
  const directory = temporaryDirectory('holdfast-release-');
  const config = await freeConfig();
  const url = `http://127.0.0.1:${config.httpPort}`;
  const env = asEnvironment(config);
  let stop = (): Promise<unknown> => Promise.resolve();
  let running: string | undefined;
  // Nothing reads the last stack's data, so it needs no graceful shutdown.
  t.after(async () => {
    if (running !== undefined) await killStack(running);
    await stop();
  });

  /**
   * Stops the running stack, starts another, and waits until its API, if any, serves reads.
   * @param main the CLI of a release; default: this checkout's
   */
  async function start(data: string, main?: string): Promise<void> {
    await stop();
    const { child, ended, output } = startCli(['start', '--data', data], env, main);
    running = data;
    stop = () => (child.kill('SIGTERM'), ended);
    if (env['HOLDFAST_DATABASE_ONLY'] === 'true') return;
    const hasExited = (): boolean => child.exitCode !== null;
    const serves = async (): Promise<boolean> =>
      hasExited() || (await fetch(`${url}/api/property`, { signal: AbortSignal.timeout(5000) })).ok;
    await waitFor('the stack to serve reads', serves, START_MS, 200).catch((cause: unknown) => {
      throw new Error(output(), { cause });
    });
    if (hasExited()) assert.fail(JSON.stringify(await ended));
  }

  /** Creates a property through the API, with its street address as the idempotency key. */
  async function post(address: string) {
    const response = await fetch(`${url}/api/property`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', 'idempotency-key': encodeURI(address) },
      body: JSON.stringify({ address }),
    });
    const [location, etag] = ['location', 'etag'].map((name) => response.headers.get(name));
    return { status: response.status, location, etag, body: await response.json() };
  }

  /** Reads all rows by following the pagination links. */
  async function rows(): Promise<readonly { readonly address: string }[]> {
    const all: { readonly address: string }[] = [];
    let path: string | undefined = '/api/property?limit=100';
    while (path !== undefined) {
      const response: Response = await fetch(url + path, {
        headers: { 'cache-control': 'no-cache' },
      });
      assert.equal(response.status, 200);
      all.push(...((await response.json()) as typeof all));
      path = /<([^>]+)>; rel="next"/.exec(response.headers.get('link') ?? '')?.[1];
    }
    return all;
  }

  /** Polls the supervisor directly, because each run of `status --json` costs a second of CPU. */
  const status = async (): Promise<StackStatus> =>
    (await fetchJson(portsFrom(config.basePort).supervisor, '/status', 5000)) as StackStatus;

  /** Waits until the stack has accepted a write and has two replicas. */
  function healthy(): Promise<void> {
    const isHealthy = async (): Promise<boolean> => {
      const { readySeconds, operator } = await status();
      const roles = operator?.members.map(({ role }) => role).sort();
      return readySeconds !== null && roles?.join() === 'primary,replica,replica';
    };
    return waitFor('a primary and two replicas', isHealthy, START_MS, 250);
  }

  /**
   * Waits until point-in-time recovery is possible up to the time of this call.
   * @param write commits a transaction. An idle stack uploads its binary log only once a minute.
   */
  function archived(write: () => Promise<unknown>): Promise<void> {
    const at = Date.now();
    const isArchived = async (): Promise<boolean> => {
      await write();
      return Date.parse((await status()).backup?.restorableUntil ?? '') > at;
    };
    return waitFor('the last write to be archived', isArchived, 150_000, 500);
  }

  return { directory, env, start, stop: () => stop(), status, healthy, archived, post, rows };
}

/**
 * Runs a CLI command and asserts that it succeeds.
 * @param main the CLI of a release; default: this checkout's
 */
export async function succeed(
  args: readonly string[],
  env: Readonly<Record<string, string>>,
  main?: string,
) {
  const ended = await startCli(args, env, main).ended;
  assert.equal(ended.code, 0, `${args.join(' ')}: ${ended.stdout}${ended.stderr}`);
  return ended;
}

/** Runs a query on a restored data directory, with one server instead of a whole stack. */
export async function queryRestored(
  data: string,
  sql: string,
  signal: AbortSignal,
): Promise<unknown> {
  const server = await startPrivateMysqld({
    mysqld: (await testPrograms()).mysqld,
    directory: memberDirectory(pathsIn(data).process('mysql-0')),
    signal,
  });
  try {
    return await server.query(sql);
  } finally {
    await server.kill();
  }
}

/** The paths of all fields in a JSON value, such as `operator.members[].role`. */
function fieldsOf(value: unknown, path = ''): readonly string[] {
  if (Array.isArray(value)) return value.flatMap((item) => fieldsOf(item, `${path}[]`));
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([name, inner]) => {
    const field = path === '' ? name : `${path}.${name}`;
    return [field, ...fieldsOf(inner, field)];
  });
}

/** The fields of one JSON document that another lacks. */
export function missingFields(oldJson: string, newJson: string): readonly string[] {
  const present = new Set(fieldsOf(JSON.parse(newJson)));
  return [...new Set(fieldsOf(JSON.parse(oldJson)))].filter((field) => !present.has(field));
}
