import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '../harness/directory.ts';
import { SHOP } from '../harness/gateway.ts';
import { testProgram, TESTS_DIR } from './package.ts';
import { loginOptions, outcomeOf, type Outcome } from './servers.ts';

/**
 * Matches the named mysqltest commands and captures the argument. A command ends at the end of the
 * line or, if it has no leading dashes, at a delimiter.
 */
const command = (names: string): RegExp =>
  new RegExp(`^[ \\t]*(?:--[ \\t]*)?(?:${names})\\b[ \\t]*([^;|\\n]*).*$`, 'gim');

/** Commands with effects beyond SQL, such as running programs or accessing files. */
const OUTSIDE = command(
  'exec|execw|exec_in_background|system|perl|output|shutdown\\w*|send_shutdown|restart|chmod|mkdir|rmdir|force-\\w+|(?:write|append|remove|copy|move|cat|list|diff)_file\\w*',
);

/** Reads a file and inlines its includes, except prerequisite checks, which would skip the test. */
const withIncludes = (file: string): string =>
  readFileSync(join(TESTS_DIR, file), 'latin1').replaceAll(command('source'), (_, path: string) =>
    /include\/(?:have_|not_|no_|force_|count_sessions|wait_until_count)/.test(path)
      ? ''
      : withIncludes(path.trim()),
  );

/**
 * Rewrites a test file so that every connection uses the application's account on `port`. That
 * account lacks some privileges that the test expects, so the rewritten script prints each error
 * and continues.
 * @throws Error if the script would run a program or access a file
 */
export function scriptOf(name: string, port: number): string {
  const script = withIncludes(`t/${name}.test`);
  const [outside] = script.match(OUTSIDE) ?? [];
  if (outside !== undefined)
    throw new Error(`${name} has "${outside}". Remove it from mysql-test.txt`);
  return `--disable_abort_on_error\n${script}`
    .replaceAll(
      /^[ \t]*(?:--[ \t]*error\b.*|error [\w, $]+;.*|(?:--[ \t]*)?enable_abort_on_error.*)$/gim,
      '',
    )
    .replaceAll(
      command('connect'),
      (_, options: string) =>
        `--connect (${/[\w$]+/.exec(options)?.[0]},${SHOP.host},${SHOP.user},${SHOP.password},test,${port})`,
    );
}

export async function runFile(name: string, port: number, signal: AbortSignal): Promise<Outcome> {
  const cwd = temporaryDirectory('holdfast-mysql-test-');
  writeFileSync(join(cwd, 'script.test'), scriptOf(name, port), 'latin1');
  const argv = [
    ...(await testProgram('mysqltest')),
    ...loginOptions(port),
    '--test-file=script.test',
  ];
  return outcomeOf(argv, { cwd, signal });
}
