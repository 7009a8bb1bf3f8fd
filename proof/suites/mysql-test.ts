import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '../harness/directory.ts';
import { SHOP } from '../harness/gateway.ts';
import { testProgram, TESTS_DIR } from './package.ts';
import { loginOptions, outcomeOf, type Outcome } from './servers.ts';

/** A command of mysqltest, with its argument. It ends with its line or, without dashes, with a delimiter. */
const command = (names: string): RegExp =>
  new RegExp(`^[ \\t]*(?:--[ \\t]*)?(?:${names})\\b[ \\t]*([^;|\\n]*).*$`, 'gim');

/** These reach beyond the server. */
const OUTSIDE = command(
  'exec|execw|exec_in_background|system|perl|output|shutdown\\w*|send_shutdown|restart|chmod|mkdir|rmdir|force-\\w+|(?:write|append|remove|copy|move|cat|list|diff)_file\\w*',
);

/** The checks of prerequisites would skip the file. */
const withIncludes = (file: string): string =>
  readFileSync(join(TESTS_DIR, file), 'latin1').replaceAll(command('source'), (_, path: string) =>
    /include\/(?:have_|not_|no_|force_|count_sessions|wait_until_count)/.test(path)
      ? ''
      : withIncludes(path.trim()),
  );

/**
 * A test file in which every connection has the application's account on this port. It prints each
 * error and continues, since that account may not do all that the file expects.
 * @throws Error if it would run a program or use a file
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
