import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { Changes } from '../../../common/async/changes.ts';
import type { Store } from '../../../common/deployment/store.ts';
import { diskProblem, Problem } from '../../../common/errors/problem.ts';
import { writeJson } from '../../../common/system/write-json.ts';
import { parseLogins } from '../../../data/migrate/process/parse-logins.ts';
import type { Logins } from '../../../data/migrate/state.ts';
import type { OperationRecord, RecordStore } from '../../maintenance/record.ts';
import { pathsIn } from './layout.ts';

/** A store that someone has edited or repaired manually is read again after this time, ms. */
const REREAD_MS = 5000;
const writes = new Changes();

/** Returns a function that waits until this process writes any {@link jsonStore}. */
export function untilStoreChange(signal: AbortSignal): () => Promise<void> {
  const untilChange = writes.subscribe(signal);
  return () => untilChange(REREAD_MS);
}

/**
 * A store in a JSON file. Only the supervisor may write it: the compare-and-swap is synchronous,
 * and so is atomic only within one process.
 */
export function jsonStore<T>(path: string, load: (path: string) => T): Store<T> {
  const versionOf = (value: T): string =>
    createHash('sha256')
      .update(JSON.stringify(value ?? null))
      .digest('hex');
  return {
    async read() {
      const value = load(path);
      return { value, version: versionOf(value) };
    },
    async write(value, version) {
      if (version !== versionOf(load(path))) return false;
      try {
        writeJson(path, value);
      } catch (error) {
        throw diskProblem(error, 'Saving a maintenance step', path);
      }
      writes.notify();
      return true;
    },
  };
}

/** The store for `operation.json`, which records the current or last maintenance operation. */
export const recordFile = (dataDir: string): RecordStore =>
  jsonStore(pathsIn(dataDir).operation, (path) => {
    try {
      return existsSync(path)
        ? (JSON.parse(readFileSync(path, 'utf8')) as OperationRecord)
        : undefined;
    } catch (cause) {
      throw new Problem(
        `Cannot read ${path}, which records the last maintenance operation. Delete it, then run the command again.`,
        { code: 'INVALID_DATA_DIRECTORY', cause },
      );
    }
  });

/**
 * The store for `migration.json`, which holds the credentials for the MySQL server being migrated.
 */
export const loginFile = (dataDir: string): Store<Logins> =>
  jsonStore(pathsIn(dataDir).migration, (path) =>
    existsSync(path) ? parseLogins(readFileSync(path, 'utf8'), path) : {},
  );
