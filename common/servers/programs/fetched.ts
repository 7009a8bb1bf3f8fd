import { existsSync, lstatSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Program } from '../../system/run.ts';
import { isNewEnough, type Product } from './version.ts';

/** The executables of one third-party product, such as MySQL, by name, such as `mysqld`. */
export type ProgramsByName = Readonly<Record<string, Program>>;

/**
 * The metadata file of a downloaded product, such as MySQL. Its presence marks the download as
 * complete.
 */
export const DESCRIPTION = 'unpacked.json';

/** The content of {@link DESCRIPTION}. */
export interface Description {
  readonly version: string;
  /** Where the packages came from: {@link CONDA_FORGE}, or an apt suite. */
  readonly suite: string;
  readonly packages: readonly object[];
}

export const CONDA_FORGE = 'conda-forge';

/**
 * Finds the programs of a previously downloaded product.
 * @param names the required programs
 * @returns undefined if a program is missing or too old
 */
export function fetchedProduct(
  cacheDir: string,
  product: Product,
  names: readonly string[],
): ProgramsByName | undefined {
  const root = join(cacheDir, 'programs', product);
  const file = join(root, DESCRIPTION);
  if (!existsSync(file)) return undefined;
  const description = JSON.parse(readFileSync(file, 'utf8')) as Description;
  if (!isNewEnough(product, description.version)) return undefined;
  const programs: Record<string, Program> = {};
  for (const name of names) {
    const program = fetchedProgram(root, name, description);
    if (program === undefined) return undefined;
    programs[name] = program;
  }
  return programs;
}

/** Builds the command for a downloaded program, or returns undefined if it is missing. */
export const fetchedProgram = (
  root: string,
  name: string,
  { suite, version }: Description,
): Program | undefined =>
  (suite === CONDA_FORGE ? condaProgram : unpackedProgram)(root, name, version);

/**
 * A conda binary finds its libraries relative to itself. Its other paths are placeholders that
 * conda would rewrite. Overriding them instead keeps the files as verified, and the cache movable.
 */
function condaProgram(root: string, name: string, version: string): Program | undefined {
  // `sbin` comes first, because `bin/nginx` is a wrapper script.
  const files = ['sbin', 'bin'].map((directory) => join(root, directory, name));
  const file = files.find((path) => existsSync(path));
  if (file === undefined) return undefined;
  const extraArgs = pathArgs(name, join(root, 'share/mysql'), join(root, 'lib/plugin'));
  const env = name === 'mysql' ? { TERMINFO_DIRS: join(root, 'share/terminfo') } : {};
  return { version, command: [file], extraArgs, env };
}

/**
 * Builds the command for a program from unpacked Debian packages. It uses the dynamic loader and
 * the libraries from those packages, so the host's distribution does not matter.
 * @param root the directory that contains `usr`
 * @returns undefined when the program or its loader is missing
 */
export function unpackedProgram(root: string, name: string, version: string): Program | undefined {
  // `sbin` is not searched: `sbin/ip` is an absolute symbolic link that points outside `root`.
  const files = ['usr/bin', 'bin', 'usr/sbin'].map((directory) => join(root, directory, name));
  const file = files.find((path) => existsSync(path));
  const libraries = ['lib', 'usr/lib'].flatMap((directory) =>
    libraryDirectories(join(root, directory)),
  );
  const loader = libraries.flatMap(loadersIn)[0];
  if (file === undefined || loader === undefined) return undefined;
  const isRouter = name.startsWith('mysqlrouter');
  if (isRouter) libraries.push(join(root, 'usr/lib/mysql-router'));
  const command = [loader, '--library-path', libraries.join(':'), '--argv0', file, file];
  const env = name === 'sysbench' ? sysbenchPaths(root, libraries) : {};
  const paths = pathArgs(name, join(root, 'usr/share/mysql'), join(root, 'usr/lib/mysql/plugin'));
  return { version, command, extraArgs: isRouter ? [] : paths, env };
}

/** The search paths for sysbench's workload scripts and its driver's authentication plugins. */
const sysbenchPaths = (root: string, libraries: readonly string[]): Program['env'] => ({
  LUA_PATH: join(root, 'usr/share/sysbench/?.lua'),
  MARIADB_PLUGIN_DIR:
    libraries
      .map((directory) => join(directory, 'libmariadb3/plugin'))
      .find((directory) => existsSync(directory)) ?? '',
});

/** Finds directories such as `lib/x86_64-linux-gnu`. Skips `lib` if it is a link to `usr/lib`. */
const libraryDirectories = (directory: string): readonly string[] =>
  lstatSync(directory, { throwIfNoEntry: false })?.isDirectory() === true
    ? filesIn(directory, /-linux-gnu/)
    : [];

const loadersIn = (directory: string): readonly string[] =>
  filesIn(directory, /^ld-linux[\w-]*\.so\.\d+$/);

const filesIn = (directory: string, name: RegExp): readonly string[] =>
  readdirSync(directory)
    .filter((one) => name.test(one))
    .map((one) => join(directory, one));

/** Returns the options that override the paths compiled into MySQL's programs. */
function pathArgs(name: string, share: string, plugins: string): readonly string[] {
  const charsets = `--character-sets-dir=${share}/charsets`;
  if (name !== 'mysqld') return name.startsWith('mysql') ? [charsets] : [];
  return [`--lc-messages-dir=${share}`, charsets, `--plugin-dir=${plugins}`];
}
