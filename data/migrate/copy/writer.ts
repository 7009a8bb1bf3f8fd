import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { CURSOR, withApplyLock } from '../cursor.ts';
import { HOUSEKEEPING_THREAD } from '../ddl/attempt.ts';
import { Unavailable } from '../errors.ts';
import type { Server } from '../server.ts';
import { MigrationSession } from '../session.ts';
import { SHOW_ALL_COLUMNS } from '../snapshot/begin.ts';
import { MIGRATION } from '../state.ts';
import { type Sequenced, StoredRow } from '../stored-row.ts';
import type { Batch } from './batch.ts';

/**
 * Session settings under which MySQL accepts any value that a source table can hold. With strict
 * mode off, MySQL only warns when it alters a value, so the migration's initial copy checks for
 * warnings.
 */
export const LOAD_SETTINGS = `${SHOW_ALL_COLUMNS}, NAMES utf8mb4, time_zone = '+00:00', timestamp = DEFAULT,
  sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES,NO_ENGINE_SUBSTITUTION',
  foreign_key_checks = OFF, innodb_strict_mode = OFF, sql_require_primary_key = OFF,
  explicit_defaults_for_timestamp = ON /*!80030 , sql_generate_invisible_primary_key = OFF */
  /*!80400 , restrict_fk_on_non_standard_key = OFF */`;

/**
 * Identifies the process that runs the initial copy, and counts the row batches that the process
 * has committed. Each batch updates the count in the same transaction. After a failover, the count
 * therefore shows whether the last batch committed.
 */
interface Copier {
  readonly owner: string;
  readonly batches: number;
}

const COPIER = new StoredRow<Copier>('copier');

/** How long to retry a batch, keeping the snapshot open, while the cluster accepts no writes. */
const RESUME_TIMEOUT_MS = 300_000;

/** Timeout for each write, needed because a frozen primary never closes its connections. */
const STEP_TIMEOUT_MS = 60_000;

export class LostClaim extends Unavailable {}

/**
 * Performs all writes of the migration's initial copy. Rejects further writes once the copy is
 * finished, canceled, or taken over by another process.
 */
export class Writer {
  readonly #server: Server;
  readonly #id: string;
  readonly #signal: AbortSignal;
  readonly #owner = randomUUID();
  #batches = 0;
  #session: MigrationSession | undefined;
  #disconnect = new AbortController();

  constructor(server: Server, id: string, signal: AbortSignal) {
    this.#server = server;
    this.#id = id;
    this.#signal = signal;
  }

  /**
   * Makes this process the only one that may write the migration's initial data copy.
   * @returns false if the copy is already complete
   */
  claim(): Promise<boolean> {
    return this.#locked(async (session) => {
      if (!(await this.beginTask(session))) return false;
      await COPIER.reset(session, { owner: this.#owner, batches: 0 });
      return true;
    });
  }

  change<T>(
    work: (session: MigrationSession, copier: Sequenced<Copier>) => Promise<T>,
  ): Promise<T> {
    return this.#locked(async (session) => {
      const copier = await COPIER.read(session);
      if (copier?.value.owner !== this.#owner || copier.value.batches < this.#batches)
        throw new LostClaim('Another process has taken over the copy');
      return work(session, copier);
    });
  }

  /** Commits a batch exactly once, also across a failover. */
  async insert(batch: Batch): Promise<void> {
    const batches = this.#batches + 1;
    const deadline = performance.now() + RESUME_TIMEOUT_MS;
    while (this.#batches < batches) {
      try {
        await this.change(async (session, copier) => {
          if (copier.value.batches === batches) return;
          await session.query('BEGIN');
          const counted = await COPIER.replace(session, copier, { owner: this.#owner, batches });
          await batch.insert(session);
          // The audit recognizes the migration's transactions by their last change.
          await COPIER.replace(session, counted, counted.value);
          await session.query('COMMIT');
        });
        this.#batches = batches;
      } catch (error) {
        const canResume = error instanceof Unavailable && !(error instanceof LostClaim);
        if (!canResume || performance.now() > deadline) throw error;
        await sleep(250, undefined, { signal: this.#signal });
      }
    }
  }

  [Symbol.dispose](): void {
    this.#disconnect.abort();
    this.#disconnect = new AbortController();
    this.#session = undefined;
  }

  /** Runs before each write. @throws LostClaim if the copy is no longer wanted */
  protected async requireTask(session: MigrationSession): Promise<void> {
    const migration = (await MIGRATION.read(session))?.value;
    if (migration?.id !== this.#id || migration.phase !== 'copying')
      throw new LostClaim('The migration is no longer copying');
  }

  /** Runs as a part of {@link claim}. @returns false if there is nothing to copy */
  protected async beginTask(session: MigrationSession): Promise<boolean> {
    return (await CURSOR.read(session)) === undefined;
  }

  async #locked<T>(work: (session: MigrationSession) => Promise<T>): Promise<T> {
    using _ = setTimeout(() => this.#disconnect.abort(), STEP_TIMEOUT_MS);
    try {
      if (this.#session === undefined) {
        const signal = AbortSignal.any([this.#signal, this.#disconnect.signal]);
        this.#session = await MigrationSession.open(this.#server, signal);
        await this.#session.query(`${LOAD_SETTINGS}, pseudo_thread_id = ${HOUSEKEEPING_THREAD}`);
      }
      const session = this.#session;
      return await withApplyLock(session, async () => {
        await this.requireTask(session);
        return work(session);
      });
    } catch (error) {
      this[Symbol.dispose]();
      throw error;
    }
  }
}
