import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { diskProblem, Problem } from '../../../common/errors/problem.ts';
import { writeJson } from '../../../common/system/write-json.ts';
import {
  keyOf,
  type Credentials,
  type CredentialStore,
} from '../../maintenance/databases/adapter.ts';

const isCredentials = (entry: Partial<Credentials> | null): boolean =>
  [entry?.database, entry?.user, entry?.password].every((text) => typeof text === 'string');

function readAll(path: string): readonly Credentials[] {
  try {
    // trim() also removes a byte order mark.
    const text = existsSync(path) ? readFileSync(path, 'utf8').trim() : '[]';
    const all = JSON.parse(text) as readonly Credentials[];
    if (all.every(isCredentials)) return all;
  } catch (error) {
    const problem = diskProblem(error, 'Reading the database passwords', path);
    if (problem instanceof Problem) throw problem;
  }
  // The parse error is not included, because it could quote a password.
  throw new Problem(
    `${path} is not a list of database passwords. Restore the file. Or delete it, and npx ` +
      'holdfast database create NAME gives an account an additional password.',
    { code: 'INVALID_DATA_DIRECTORY' },
  );
}

const fileIn = (dataDir: string): string => join(dataDir, 'database-secrets.json');

export const storedLogins = (dataDir: string): readonly Credentials[] => readAll(fileIn(dataDir));

function writeAll(path: string, all: readonly Credentials[]): void {
  try {
    writeJson(path, all);
  } catch (error) {
    throw diskProblem(error, 'Saving the database passwords', path);
  }
}

/** Adds or replaces a login. */
export function storeLogin(dataDir: string, credentials: Credentials): void {
  const all = storedLogins(dataDir);
  if (!all.some((one) => isDeepStrictEqual(one, credentials)))
    writeAll(fileIn(dataDir), [
      ...all.filter((one) => keyOf(one) !== keyOf(credentials)),
      credentials,
    ]);
}

/**
 * Stores the applications' MySQL passwords in `database-secrets.json`. They are not in
 * `secrets.json`, because `holdfast passwords change` could rewrite that file concurrently with a
 * `holdfast database` command.
 */
export function fileStore(dataDir: string): CredentialStore {
  const path = fileIn(dataDir);
  return {
    read: (key) => Promise.resolve(readAll(path).find((one) => keyOf(one) === key)),
    write: (credentials) => {
      storeLogin(dataDir, credentials);
      return Promise.resolve();
    },
    remove: (key) => {
      writeAll(
        path,
        readAll(path).filter((one) => keyOf(one) !== key),
      );
      return Promise.resolve();
    },
  };
}
