import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
} from 'node:fs';
import { join } from 'node:path';
import { CACHE_DIR } from '../../common/paths.ts';
import { unpackedProgram } from '../../common/servers/programs/fetched.ts';
import { run } from '../../common/system/run.ts';
import {
  Apt,
  newestSources,
  parseDeb822,
  parseOneLine,
  parseRelease,
} from '../../platform/local/programs/apt.ts';

const PACKAGE = 'mysql-testsuite';
const ROOT = join(CACHE_DIR, 'programs', PACKAGE);
const TESTS = 'usr/lib/mysql-test';
const PROGRAMS = ['mysqltest', 'mysql_client_test'] as const;

/** The root of MySQL's test suite, which contains the directories `t` and `include`. */
export const TESTS_DIR = join(ROOT, TESTS);

async function unpack(partial: string): Promise<void> {
  const sources = globSync('/etc/apt/{sources.list,sources.list.d/*.{list,sources}}').flatMap(
    (file) => (file.endsWith('.list') ? parseOneLine : parseDeb822)(readFileSync(file, 'utf8')),
  );
  const release = parseRelease(readFileSync('/etc/os-release', 'utf8'));
  const apt = new Apt(join(partial, 'apt'), newestSources(release, sources), undefined);
  await apt.update((await run(['dpkg', '--print-architecture'])).stdout.trim());
  const packages = (await apt.closure([PACKAGE])).filter(
    ({ name }) => name === PACKAGE || /^z?lib/.test(name),
  );
  const root = join(partial, 'root');
  for (const file of await apt.download(packages, join(partial, 'packages'), () => undefined))
    await run(['dpkg', '-x', file, root]);
  for (const name of PROGRAMS)
    renameSync(join(root, TESTS, 'bin', name), join(root, 'usr/bin', name));
  for (const unused of ['suite', 'std_data', 'r'])
    rmSync(join(root, TESTS, unused), { recursive: true });
  renameSync(root, ROOT);
}

/**
 * Downloads MySQL's test suite from this machine's package mirrors, unless the suite is already
 * cached.
 * @returns the command that runs the suite's program `name`
 */
export async function testProgram(name: (typeof PROGRAMS)[number]): Promise<readonly string[]> {
  if (!existsSync(ROOT)) {
    mkdirSync(join(CACHE_DIR, 'programs'), { recursive: true });
    const partial = mkdtempSync(`${ROOT}-`);
    await unpack(partial).finally(() => rmSync(partial, { recursive: true }));
  }
  const program = unpackedProgram(ROOT, name, '');
  if (program === undefined) throw new Error(`${ROOT} lacks ${name}. Delete it and retry`);
  return program.command;
}
