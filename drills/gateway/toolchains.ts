import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Problem } from '../../common/errors/problem.ts';
import { CACHE_DIR } from '../../common/paths.ts';
import { run } from '../../common/system/run.ts';
import { reasonOf } from '../../common/terminal/reports.ts';
import type { Stage } from '../scenario.ts';

/** The title of a required toolchain, and a command that succeeds if it is installed. */
export type Toolchain = readonly [title: string, check: readonly string[]];

export const PYTHON: Toolchain = [
  'Python 3.15 or newer with pip (python3)',
  ['python3', '-c', 'import pip, sys; assert sys.version_info >= (3, 15)'],
];

/** Succeeds if the first version number that `command` prints is at least `minimum`. */
export const versionCheck = (command: string, minimum: string): readonly string[] => [
  'sh',
  '-c',
  `found=$(${command} | grep -Eo '[0-9]+(\\.[0-9]+)+' | head -n 1) && printf '%s\\n' ${minimum} "$found" | sort -CV`,
];

export const GO: Toolchain = ['Go 1.27 or newer (go)', versionCheck('go version', '1.27')];
export const JAVAC = ['javac', '--release', '25'];
export const JDK: Toolchain = ['JDK 25 or newer (javac)', [...JAVAC, '-version']];
export const MAVEN: Toolchain = [
  'Maven 3.10 or newer (mvn)',
  versionCheck('mvn --batch-mode --version', '3.10'),
];

/** The pinned drivers, which the compatibility tests use too. */
export const PYMYSQL = ['PyMySQL==1.2.4', 'cryptography==51.0.1'];
export const GO_DRIVER = 'github.com/go-sql-driver/mysql@v1.11.0';
export const CONNECTOR_J = 'com.mysql:mysql-connector-j:26.10.0';

export const MAVEN_DEPENDENCY_PLUGIN = 'org.apache.maven.plugins:maven-dependency-plugin:3.11.0';
/** Downloads the JAR file of Connector/J into the working directory. */
export const COPY_CONNECTOR_J = [
  'mvn',
  '--batch-mode',
  `${MAVEN_DEPENDENCY_PLUGIN}:copy`,
  `-Dartifact=${CONNECTOR_J}`,
  '-DoutputDirectory=.',
];

/** @returns the titles of the toolchains that are not installed */
export async function missingToolchains(
  toolchains: readonly Toolchain[],
): Promise<readonly string[]> {
  const missing: string[] = [];
  for (const [title, check] of toolchains) await run(check).catch(() => missing.push(title));
  return missing;
}

/** @throws Problem that lists all missing toolchains */
export async function requireToolchains(toolchains: readonly Toolchain[]): Promise<void> {
  const missing = await missingToolchains(toolchains);
  if (missing.length === 0) return;
  throw new Problem(
    `This drill requires programs that are not on PATH: ${missing.join('; ')}. Install them and retry.`,
    { code: 'PROGRAM_MISSING' },
  );
}

interface CachedBuild {
  readonly title: string;
  /** The commands run in an empty directory, which is then moved into the cache. */
  readonly commands: readonly (readonly string[])[];
  /** Additional input for the cache key, such as source code or a version. */
  readonly inputs?: string;
}

/**
 * Runs a package manager, unless the installation is already cached.
 * @returns the installation's directory in the cache
 * @throws Problem if the installation fails
 */
export async function installed(
  { note, signal }: Pick<Stage, 'note' | 'signal'>,
  { title, commands, inputs }: CachedBuild,
): Promise<string> {
  const key = createHash('sha256').update(JSON.stringify([commands, inputs]));
  const parent = join(CACHE_DIR, 'drill-clients');
  const directory = join(parent, key.digest('hex').slice(0, 16));
  if (existsSync(directory)) return directory;
  note(`Installing ${title} into ${directory} …`);
  mkdirSync(parent, { recursive: true });
  const cwd = mkdtempSync(`${directory}-`);
  try {
    for (const command of commands) await run(command, { cwd, signal });
    // A concurrent drill may have finished the same installation first.
    if (!existsSync(directory)) renameSync(cwd, directory);
    return directory;
  } catch (cause) {
    signal.throwIfAborted();
    throw new Problem(
      `Installing ${title} failed: ${reasonOf(cause)}. Check that this command can reach its registry.`,
      { code: 'PROGRAM_MISSING', cause },
    );
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

/** Builds a Go program from one source file. @returns the path of the executable */
export async function goProgram(
  stage: Pick<Stage, 'note' | 'signal'>,
  source: string,
  modules: readonly string[],
): Promise<string> {
  const directory = await installed(stage, {
    title: modules.join(', '),
    commands: [
      ['cp', source, '.'],
      ['go', 'mod', 'init', 'app'],
      ['go', 'get', ...modules],
      ['go', 'build', '-buildvcs=false', '-o', 'app'],
    ],
    inputs: readFileSync(source, 'utf8'),
  });
  return join(directory, 'app');
}

/**
 * Installs Python packages.
 * @returns the environment variables that `python3` needs to find the packages
 */
export async function pythonPackages(
  stage: Pick<Stage, 'note' | 'signal'>,
  requirements: readonly string[],
): Promise<Readonly<Record<string, string>>> {
  const directory = await installed(stage, {
    title: requirements.join(', '),
    commands: [['python3', '-m', 'pip', 'install', '--target', 'packages', ...requirements]],
    inputs: (await run(['python3', '-VV'])).stdout,
  });
  return { PYTHONPATH: join(directory, 'packages'), PYTHONDONTWRITEBYTECODE: '1' };
}
