import { qualified } from '../../common/sql/quote.ts';
import type { Settings } from './dump/settings.ts';
import type { Step } from './dump/steps.ts';
import type { DumpSession } from './session.ts';
import type { Workspace } from './workspace.ts';

/**
 * Small INSERT statements share a transaction of this size, since each commit waits for a replica.
 */
const TRANSACTION_BYTES = 512 * 1024;

const keyOf = ({ time_zone: zone, sql_mode: mode }: Settings): string => `${zone} ${mode}`;

/**
 * Groups a dump's writes into transactions.
 *
 * A replica computes generated columns and CHECK constraints again, under the settings that the
 * transaction had at its first row. It receives the time zone only if that row has used it, and
 * otherwise takes that of an unrelated transaction. So a transaction must have one set of settings,
 * and begin with a row that uses the time zone.
 */
export class Transactions {
  readonly #session: DumpSession;
  readonly #workspace: Workspace;
  #bytes = 0;
  #markers = 0;
  /** The settings of the last marker row, and whether its transaction is still open. */
  #settings: string | undefined;
  #isMarked = false;

  constructor(session: DumpSession, workspace: Workspace) {
    this.#session = session;
    this.#workspace = workspace;
  }

  /** Call it before each step, once the dump has a table with expressions. */
  async before(step: Step): Promise<void> {
    if (step.kind === 'variables' && /lc_time_names/i.test(step.sql)) this.#settings = undefined;
    if (step.kind === 'variables' || step.kind === 'skip') return;
    if (step.kind !== 'rows' && step.kind !== 'query') return void (this.#isMarked = false);
    const { settings } = step.cursor;
    const hasChanged = keyOf(settings) !== this.#settings;
    if (this.#isMarked && !hasChanged) return;
    await this.#commit();
    // This closes the table on all members. MySQL fixes some settings in its expressions when it opens it.
    if (hasChanged && step.kind === 'rows')
      await this.#session.query(
        `ANALYZE TABLE ${qualified(this.#workspace.staging(step.database), step.name)}`,
      );
    this.#markers += 1;
    await this.#session.execute(
      `INSERT INTO ${this.#workspace.zoneMarker} (id, at) VALUES (${this.#markers}, '2020-01-15 12:00:00')`,
      settings,
    );
    [this.#settings, this.#isMarked] = [keyOf(settings), true];
  }

  /** Call it after each write. */
  async after(sql: string): Promise<void> {
    this.#bytes += sql.length;
    if (this.#bytes >= TRANSACTION_BYTES) await this.#commit();
  }

  async #commit(): Promise<void> {
    await this.#session.query('COMMIT');
    [this.#bytes, this.#isMarked] = [0, false];
  }
}
