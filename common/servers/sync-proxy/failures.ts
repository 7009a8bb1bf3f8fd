import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';

/** @throws Error if the file is damaged, since the failures that it recorded are then unknown */
function parseState(stored: string, stateFile: string): Map<string, string> {
  // The file is not synced, so a power loss can leave it empty or full of zeros.
  if (stored.replaceAll('\0', '') === '') return new Map();
  try {
    return new Map(JSON.parse(stored) as [string, string][]);
  } catch (cause) {
    throw new Error(
      `Cannot read the failed syncs in ${stateFile}. Delete the file when the replica has no replication lag.`,
      { cause },
    );
  }
}

/**
 * The relay logs whose sync has failed. After a failed sync, the kernel drops the write, and later
 * syncs succeed without it. So a failure lasts until the log is purged, even if the proxy restarts.
 */
export class SyncFailures {
  readonly #stateFile: string;
  /** The error message for each log, by path. */
  readonly #errors: Map<string, string>;

  /**
   * @param stateFile need not survive a power loss, after which mysqld reads the logs from disk and
   * truncates them at the gap
   */
  constructor(stateFile: string) {
    this.#stateFile = stateFile;
    const stored = existsSync(stateFile) ? readFileSync(stateFile, 'utf8') : '';
    this.#errors = parseState(stored, stateFile);
  }

  /** @throws Error if the state file cannot be written. This process still remembers the failure */
  record(log: string, error: Error): void {
    this.#errors.set(log, `syncing ${basename(log)} failed: ${error.message}`);
    writeFileSync(`${this.#stateFile}.new`, JSON.stringify([...this.#errors]));
    renameSync(`${this.#stateFile}.new`, this.#stateFile);
  }

  /** Why the relay log cannot be trusted, or null if it can. */
  current(): string | null {
    if (this.#errors.size === 0) return null;
    for (const [log, message] of this.#errors) if (existsSync(log)) return message;
    this.#errors.clear();
    rmSync(this.#stateFile, { force: true });
    return null;
  }
}
