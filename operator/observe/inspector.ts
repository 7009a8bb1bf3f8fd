import type { Inspection } from '../decide/inspection.ts';
import type { FileCheck } from '../decide/observation.ts';
import type { AdminSession } from '../mysql/session.ts';
import { checkFiles } from '../mysql/status/file-check.ts';
import { readCatalog, readVariables } from '../mysql/status/inspection.ts';
import { RESTING_MS } from './pace.ts';
import type { WatcherOptions } from './watcher.ts';

/**
 * How often each part of an inspection runs, ms: the quick check of server variables, and the slow
 * scan of tables and grants (the catalog).
 */
const VARIABLES_MS = 1000;
const CATALOG_MS = 10_000;
/**
 * Timeouts of the login and of each statement, ms. The statement timeout is long, because a member
 * may have many thousands of tables to scan.
 */
const CONNECT_MS = 2000;
const STATEMENT_MS = 20_000;

/**
 * Checks one member for data that may be in no binary log, and whether it can create files. The
 * inspector has its own connection, so that a slow inspection never delays the detection of a failure.
 */
export class Inspector {
  readonly #options: Omit<WatcherOptions, 'members'>;
  #session: AdminSession | undefined;
  #connectedAt = -Infinity;
  #inspection: Inspection | undefined;
  #fileCheck: FileCheck | undefined;
  #running: Promise<unknown> | undefined;
  #variablesAt = -Infinity;
  #catalogAt = -Infinity;
  #stopped = false;

  constructor(options: Omit<WatcherOptions, 'members'>) {
    this.#options = options;
  }

  /** The last result, however old. */
  get inspection(): Inspection | undefined {
    return this.#inspection;
  }

  get fileCheck(): FileCheck | undefined {
    return this.#fileCheck;
  }

  /**
   * Begins an inspection if one is due. A failed inspection is not retried until the next interval.
   * @param isIdle the whole cluster is idle, so files are checked only as often as the catalog
   */
  poll(serverUuid: string, isResting: boolean, isIdle: boolean): void {
    const now = this.#options.clock.now();
    const intervalMs = isResting ? RESTING_MS : VARIABLES_MS;
    if (this.#running !== undefined || now - this.#variablesAt < intervalMs) return;
    const withCatalog = now - this.#catalogAt >= CATALOG_MS;
    this.#begin(serverUuid, withCatalog, withCatalog || !isIdle).catch(() => undefined);
  }

  /**
   * Runs a full inspection now.
   * @throws DeadlineError if a query times out, or SessionError if it fails
   */
  async inspect(serverUuid: string): Promise<Inspection> {
    while (this.#running !== undefined) await this.#running;
    return this.#begin(serverUuid, true, false);
  }

  /**
   * Closes the connection if it was opened before `time`. If the member's host has lost power, such
   * a connection may be half-open. An inspection over that connection would hang until the long
   * statement timeout, and delay the member's re-seed.
   */
  closeIfOpenedBefore(time: number): void {
    if (this.#connectedAt < time) this.#session?.end();
  }

  /** Closes the connection permanently. */
  stop(): void {
    this.#stopped = true;
    this.#session?.end();
  }

  #begin(serverUuid: string, withCatalog: boolean, withFiles: boolean): Promise<Inspection> {
    this.#variablesAt = this.#options.clock.now();
    const reading = this.#read(serverUuid, withCatalog, withFiles);
    this.#running = reading
      .catch(() => this.#session?.end())
      .then(() => {
        this.#running = undefined;
      });
    return reading;
  }

  async #read(serverUuid: string, withCatalog: boolean, withFiles: boolean): Promise<Inspection> {
    const { open, member, login, clock } = this.#options;
    if (this.#session?.alive !== true) {
      this.#session = await open({ member, login, via: 'admin', deadlineMs: CONNECT_MS });
      this.#connectedAt = clock.now();
    }
    const session = this.#session;
    if (this.#stopped) session.end();
    const run = (sql: string): ReturnType<AdminSession['query']> =>
      session.query(sql, STATEMENT_MS);
    if (withFiles) this.#recordFileCheck(clock.now(), await checkFiles(run));
    const before = this.#inspection?.serverUuid === serverUuid ? this.#inspection : undefined;
    const { bypass, wasWritable } = await readVariables(run);
    // If an earlier inspection found that someone set a variable such as `sql_log_bin`, keep that
    // finding. It may be the only record: a restart of mysqld erases the evidence, and a paused
    // operator may not have stored the finding yet.
    const variables = { serverUuid, wasWritable, bypass: bypass ?? before?.bypass };
    if (before !== undefined) this.#inspection = { ...before, ...variables };
    if (before !== undefined && !withCatalog) return { ...before, ...variables };
    this.#catalogAt = clock.now();
    this.#inspection = { ...(await readCatalog(run, before)), ...variables };
    return this.#inspection;
  }

  #recordFileCheck(at: number, error: string | undefined): void {
    const since = this.#fileCheck?.failure?.since ?? at;
    this.#fileCheck = error === undefined ? { at } : { at, failure: { error, since } };
  }
}
