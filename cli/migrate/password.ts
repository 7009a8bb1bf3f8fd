import { createInterface } from 'node:readline';
import { pathFrom, UsageError } from '../../common/terminal/command.ts';
import { printable } from '../../common/terminal/printable.ts';
import type { AccountPasswords } from '../../data/migrate/access/known-passwords.ts';
import { readPasswordFile } from './files.ts';

const VARIABLE = 'HOLDFAST_SOURCE_PASSWORD';
const ALTERNATIVES = `use --password-file, or set ${VARIABLE}`;

export const passwordInArguments = (): UsageError =>
  new UsageError(
    'The password cannot be an argument, because the process list and the shell history show it. ' +
      `Omit it to be prompted, ${ALTERNATIVES}.`,
  );

function promptHidden(prompt: string): Promise<string> {
  // Terminal mode turns off the terminal's echo. Without an output stream, readline cannot echo
  // either.
  const lines = createInterface({ input: process.stdin, terminal: true });
  process.stderr.write(printable(prompt));
  return new Promise<string>((resolve, reject) => {
    lines.once('line', resolve);
    lines.once('close', () => reject(new UsageError('No password was entered.')));
  }).finally(() => {
    lines.close();
    process.stderr.write('\n');
  });
}

/** Reads the source's password from the file, or else the environment, or else a prompt. */
export async function passwordOf(account: string, file: string | undefined): Promise<string> {
  const variable = process.env[VARIABLE];
  // Remove the variable so that a Kubernetes credential plugin does not inherit the password.
  delete process.env[VARIABLE];
  if (file !== undefined) return readPasswordFile(file);
  if (variable !== undefined) return variable.replace(/[\r\n]+$/, '');
  if (process.stdin.isTTY) return await promptHidden(`Password of ${account}: `);
  throw new UsageError(
    `Cannot prompt for the password of the source. Run the command in a terminal, ${ALTERNATIVES}.`,
  );
}

/** Reads the password for each `USER` or `USER=FILE` of `--account-password`. */
export async function accountPasswordsOf(values: readonly string[]): Promise<AccountPasswords> {
  const passwords = new Map<string, readonly string[]>();
  for (const value of values) {
    const [, user, file] = /^([^=:]+)(?:=(.+))?$/s.exec(value.trim()) ?? [];
    if (user === undefined || (file === undefined && !process.stdin.isTTY))
      throw new UsageError(
        'Write --account-password USER=FILE, with the password in that file. In a terminal, USER alone prompts for it.',
      );
    const password =
      file === undefined
        ? await promptHidden(`Password of the account ${user}: `)
        : readPasswordFile(pathFrom(file), '--account-password');
    passwords.set(user, [...(passwords.get(user) ?? []), password]);
  }
  return Object.fromEntries(passwords);
}
