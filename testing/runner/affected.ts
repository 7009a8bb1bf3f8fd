import { basename, dirname, join } from 'node:path';
import { startsServers, suiteOf } from '../tiers.ts';

/** The text of each source file, by its path in the checkout. */
export type Sources = ReadonlyMap<string, string>;

export interface Affected {
  /** Every affected test without servers, and the tests with servers that are about the change. */
  readonly near: readonly string[];
  /** Tests of other subjects, whose servers or fixtures also load a changed file. */
  readonly far: readonly string[];
}

/** A quoted path: an import, a program to start, or a file to read. */
const PATH = /['"`]([\w./-]+\.\w+|Dockerfile)['"`]/g;
const TYPE_IMPORT = /^import type [^;]*;/gm;
/** A test that finds its input by listing files, such as the check of the documentation's links. */
const LISTS_FILES = /\bglobSync\(|ls-files|\btestFiles\(/;
const AFFECTS_ALL = /^(?:package(?:-lock)?\.json|common\/preload\.cjs)$/;

const isTest = (file: string): boolean => file.endsWith('.test.ts');

/** The directories whose subdirectories are subjects of their own. */
const GROUP =
  /^(?:common\/servers|common|data|platform|testing|drills(?=\/(?:api|harness|sql)\/))\//;

/** A top-level directory, or a part of one that has several subjects. */
function subjectOf(file: string): string {
  const group = GROUP.exec(file)?.[0] ?? '';
  const [part = file] = /^[^/]+\/|^[^.]+/.exec(file.slice(group.length)) ?? [];
  return group + part;
}

/** Maps each path to the source files that name it. */
function usersIn(sources: Sources): (file: string) => readonly string[] {
  const uses = [...sources].flatMap(([user, text]) =>
    [...text.replaceAll(TYPE_IMPORT, '').matchAll(PATH)].flatMap(([, path = '']) => [
      { user, path },
      { user, path: join(dirname(user), path) },
    ]),
  );
  const byPath = Map.groupBy(uses, ({ path }) => path);
  // The directory of a data file is often computed, so its name alone counts.
  return (file) =>
    (file.endsWith('.ts') ? [file] : [file, basename(file)])
      .flatMap((path) => byPath.get(path) ?? [])
      .map(({ user }) => user);
}

/** Selects the test files that the changed files can affect. */
export function affectedBy(changed: readonly string[], sources: Sources): Affected {
  const usersOf = usersIn(sources);
  const tests = [...sources.keys()].filter(isTest);
  const near = new Set<string>();
  const far = new Set<string>();
  for (const file of changed) {
    if (isTest(file)) {
      near.add(file);
      continue;
    }
    const reached = new Set(AFFECTS_ALL.test(file) ? tests : [file]);
    // Iteration also visits the files that it adds.
    for (const one of reached)
      for (const user of isTest(one) ? [] : usersOf(one)) reached.add(user);
    const direct = usersOf(file);
    const own = tests.filter((test) => test.startsWith(subjectOf(file)) || direct.includes(test));
    const hasOwnServers = own.some((test) =>
      ['essential', 'integration', 'extended'].includes(suiteOf(test)),
    );
    const isNear = (test: string): boolean =>
      !startsServers(test) || (!hasOwnServers && suiteOf(test) === 'essential');
    for (const test of own) near.add(test);
    for (const test of [...reached].filter(isTest)) (isNear(test) ? near : far).add(test);
  }
  for (const test of changed.length > 0 ? tests : [])
    if (!startsServers(test) && LISTS_FILES.test(sources.get(test) ?? '')) near.add(test);
  return {
    near: tests.filter((test) => near.has(test)),
    far: tests.filter((test) => far.has(test) && !near.has(test)),
  };
}
