import { existsSync, lstatSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Program } from '../../common/system/run.ts';
import { isNewEnough, type Product } from './version.ts';

/** Programs of a product, such as `mysqld`. */
export type ProgramsByName = Readonly<Record<string, Program>>;

/** In the directory of a fetched product: says what it is, and that it is complete. */
export const DESCRIPTION = 'unpacked.json';

/**
 * The programs of a product that was fetched earlier.
 * @param names all that must be there
 * @returns undefined when one is missing or too old
 */
export function fetchedProduct(
  cacheDir: string,
  product: Product,
  names: readonly string[],
): ProgramsByName | undefined {
  const root = join(cacheDir, 'programs', product);
  const description = join(root, DESCRIPTION);
  if (!existsSync(description)) return undefined;
  const { version } = JSON.parse(readFileSync(description, 'utf8')) as {
    readonly version: string;
  };
  if (!isNewEnough(product, version)) return undefined;
  const programs: Record<string, Program> = {};
  for (const name of names) {
    const program = unpackedProgram(root, name, version);
    if (program === undefined) return undefined;
    programs[name] = program;
  }
  return programs;
}

/**
 * How to start a program from unpacked packages: with the loader and the libraries among them, so
 * that the machine's own release does not matter.
 * @param root directory with `usr` in it
 * @returns undefined when the program or its loader is missing
 */
export function unpackedProgram(root: string, name: string, version: string): Program | undefined {
  // `sbin/ip` is an absolute link, which would leave the directory.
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
  return { version, command, extraArgs: isRouter ? [] : pathArgs(root, name), env };
}

/** Where sysbench finds its workload scripts, and its MySQL driver the authentication plugins. */
const sysbenchPaths = (root: string, libraries: readonly string[]): Program['env'] => ({
  LUA_PATH: join(root, 'usr/share/sysbench/?.lua'),
  MARIADB_PLUGIN_DIR:
    libraries
      .map((directory) => join(directory, 'libmariadb3/plugin'))
      .find((directory) => existsSync(directory)) ?? '',
});

/** Such as `lib/x86_64-linux-gnu`. Where `lib` is a link to `usr/lib` it is skipped. */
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

/** Options for the paths that are compiled into MySQL's programs. */
function pathArgs(root: string, name: string): readonly string[] {
  const share = join(root, 'usr/share/mysql');
  const charsets = `--character-sets-dir=${share}/charsets`;
  if (name !== 'mysqld') return name.startsWith('mysql') ? [charsets] : [];
  const plugins = join(root, 'usr/lib/mysql/plugin');
  return [`--lc-messages-dir=${share}`, charsets, `--plugin-dir=${plugins}`];
}
