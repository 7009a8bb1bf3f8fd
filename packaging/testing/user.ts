import { execFile, execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { chmodSync, cpSync, existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { CACHE_DIR, ROOT } from '../../common/paths.ts';

const NOBODY = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : undefined;

/**
 * Environment variables that npm and the test runner add, and that a user's shell does not have.
 */
const NOT_INHERITED = /^(npm_|NODE_(TEST|COMPILE|OPTIONS)|INIT_CWD$|XDG_|HOLDFAST_|GIT_)/i;

/** The npm settings that a machine needs to reach its registry. */
const NETWORK_SETTINGS = ['registry', 'cafile', 'proxy', 'https-proxy'];

type Env = Readonly<Record<string, string>>;

/**
 * Simulates a first-time user for install tests: not root, with a new home directory and the
 * machine's own Node on PATH.
 */
export class User {
  readonly home: string = mkdtempSync(join(tmpdir(), 'holdfast-user-'));
  /** A git repository with the files of this working tree, committed or not. */
  readonly repository: string = join(this.home, 'repository');
  readonly #env: NodeJS.ProcessEnv;

  constructor() {
    const inherited = Object.entries(process.env).filter(([name]) => !NOT_INHERITED.test(name));
    const path = (process.env['PATH'] ?? '').split(delimiter);
    this.#env = {
      ...Object.fromEntries([...inherited, ...networkSettings()]),
      HOME: this.home,
      // mysqld needs a temporary directory, and the test runner's may be writable only by root.
      TMPDIR: this.home,
      PATH: path.filter((directory) => !directory.includes('node_modules')).join(delimiter),
      XDG_CACHE_HOME: join(this.home, 'cache'),
      npm_config_audit: 'false',
      npm_config_prefer_offline: 'true',
      npm_config_update_notifier: 'false',
    };
    this.#createRepository();
    // Copy cached programs to skip the download, which
    // platform/local/programs/fetch.integration.test.ts covers.
    for (const product of ['mysql', 'redis', 'nginx', 'restic']) {
      const from = join(CACHE_DIR, 'programs', product);
      const to = join(this.home, 'cache/holdfast/programs', product);
      if (existsSync(from)) cpSync(from, to, { recursive: true, verbatimSymlinks: true });
    }
    chmodSync(this.home, 0o755);
    if (NOBODY !== undefined) execFileSync('chown', ['-R', '65534:65534', this.home]);
  }

  #createRepository(): void {
    const list = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
    const files = execFileSync('git', list, { cwd: ROOT, encoding: 'utf8' }).split('\0');
    for (const file of files.filter((one) => one !== '' && existsSync(join(ROOT, one)))) {
      cpSync(join(ROOT, file), join(this.repository, file));
    }
    const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.com'];
    for (const args of [['init'], ['add', '.'], [...author, 'commit', '-m', 'Test']]) {
      execFileSync('git', args, { cwd: this.repository, env: this.#env, stdio: 'ignore' });
    }
  }

  /** Creates an empty directory that the user owns. */
  directory(name: string): string {
    const path = join(this.home, name);
    mkdirSync(path);
    if (NOBODY !== undefined) execFileSync('chown', ['65534:65534', path]);
    return path;
  }

  /** Runs a shell command. Rejects when it fails. */
  run(cwd: string, command: string, env: Env = {}): Promise<{ stdout: string; stderr: string }> {
    const options = { ...NOBODY, cwd, env: { ...this.#env, ...env }, timeout: 400_000 };
    return promisify(execFile)('sh', ['-ec', command], options);
  }

  /** Starts a shell command without waiting for it. */
  start(cwd: string, command: string, env: Env): ChildProcess {
    const options = { ...NOBODY, cwd, env: { ...this.#env, ...env } };
    return spawn('sh', ['-ec', command], { ...options, stdio: ['ignore', 'pipe', 'pipe'] });
  }

  remove(): void {
    rmSync(this.home, { recursive: true, force: true, maxRetries: 3 });
  }
}

function networkSettings(): readonly (readonly [string, string])[] {
  const text = execFileSync('npm', ['config', 'get', ...NETWORK_SETTINGS], { encoding: 'utf8' });
  return [...text.matchAll(/^([a-z-]+)=(?!null$)(.+)$/gm)].map(([, name = '', value = '']) => [
    `npm_config_${name.replace('-', '_')}`,
    value,
  ]);
}
