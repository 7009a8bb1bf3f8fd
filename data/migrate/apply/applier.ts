import { gtidOf } from '../../../common/binlog/gtid-event.ts';
import { CURSOR, type Cursor, type Skipped, VERIFY_LOCK, withApplyLock } from '../cursor.ts';
import { applyDdl, type DdlContext } from '../ddl/apply.ts';
import { Unavailable } from '../errors.ts';
import { hasReached, type MigrationPosition } from '../position.ts';
import { bypassDdl, bypassRows } from '../recopy/bypass.ts';
import type { MigrationSession } from '../session.ts';
import { WriteProver } from '../statements/prove-harmless.ts';
import type { StatementWrite } from '../statements/write.ts';
import type { Sequenced } from '../stored-row.ts';
import type { ReadAhead } from '../stream/read-ahead.ts';
import type { StreamedPart } from '../stream/stream.ts';
import { Progress } from './progress.ts';
import { RowWriter } from './row-writer.ts';

/** A batch accepts no more transactions once it reaches this duration or size. */
const BATCH = { ms: 200, bytes: 1024 * 1024 };
/**
 * The `wait_timeout` of the session that applies changes. If this process freezes, the server ends
 * the session after this long, which releases its locks.
 */
const SILENCE_SECONDS = 60;
const KEEPALIVE_MS = 5000;
const MAX_SKIPPED_DATABASES = 10;

export interface ApplierOptions extends Pick<DdlContext, 'log' | 'signal'> {
  /** Receives the cursor whenever it has been read. */
  readonly onCursor?: (cursor: Cursor) => void;
  readonly separatesTables?: boolean;
  /** Set by an attempt at a recopy, which applies changes only up to its snapshot. */
  readonly recopy?: { readonly owner: string; readonly until: MigrationPosition };
}

type Context = ApplierOptions & Pick<DdlContext, 'origin'>;

const nameOf = ({ transaction, end }: StreamedPart): string =>
  end === undefined && transaction !== undefined
    ? gtidOf(transaction)
    : `${end?.file}:${end?.offset}`;

/**
 * Whether `next` can be committed in the batch that starts with `first`. A transaction cannot join
 * a batch that starts with something other than a transaction, because replication lag is measured
 * from the commit time of the batch's first item.
 */
const canJoin = (first: StreamedPart, next: StreamedPart): boolean =>
  next.format === first.format &&
  next.changes[0]?.kind !== 'ddl' &&
  (first.transaction !== undefined || next.transaction === undefined);

/**
 * Applies streamed transactions to the destination server, and updates the stored replication
 * position (the cursor) in the same commit. Discard the instance after an error.
 */
export class Applier {
  readonly #session: MigrationSession;
  readonly #parts: ReadAhead<StreamedPart>;
  readonly #context: Context;
  readonly #progress: Progress;
  readonly #writer: RowWriter;
  readonly #prover: WriteProver;
  /** The databases for which a skipped statement has been logged. */
  readonly #logged = new Set<string>();
  #skipped: Skipped | undefined;
  #keptAliveAt = performance.now();

  constructor(
    session: MigrationSession,
    parts: ReadAhead<StreamedPart>,
    from: MigrationPosition,
    context: Context,
  ) {
    this.#session = session;
    this.#parts = parts;
    this.#context = context;
    this.#progress = new Progress(from);
    this.#writer = new RowWriter(session, context.separatesTables ?? false);
    this.#prover = new WriteProver(context.origin, session, context.signal);
  }

  get hasArrived(): boolean {
    const { recopy } = this.#context;
    return recopy !== undefined && hasReached(this.#progress.position, recopy.until);
  }

  /**
   * Applies a batch of buffered transactions. If a data verification has asked replication to pause
   * at a position, the batch ends there. Only the first transaction of a batch is allowed to
   * contain DDL.
   * @returns false if replication must stop, which is signaled by deleting the stored replication
   * position
   */
  async applyNext(): Promise<boolean> {
    const first = await this.#parts.peek();
    if (first.isIdle) {
      await this.#parts.take();
      // On a binlog heartbeat, check for the signal to stop replicating: the deletion of the stored
      // replication position. Skip the check if more binlog events are buffered. Heartbeats pile up
      // during long DDL, and one query per heartbeat would delay the changes behind them.
      return !this.#parts.isEmpty || (await this.#readCursor()) !== undefined;
    }
    await this.#session.query(`SET wait_timeout = ${SILENCE_SECONDS}`);
    return withApplyLock(this.#session, () => this.#applyLocked(first));
  }

  /** Returns undefined if this applier must stop. During a recopy, only its owner may continue. */
  async #readCursor(): Promise<Sequenced<Cursor> | undefined> {
    const cursor = await CURSOR.read(this.#session);
    if (cursor !== undefined) this.#context.onCursor?.(cursor.value);
    const job = cursor?.value.recopy;
    const own = this.#context.recopy;
    const mayContinue = own === undefined ? job === undefined : job?.owner === own.owner;
    return mayContinue ? cursor : undefined;
  }

  async #applyLocked(first: StreamedPart): Promise<boolean> {
    let cursor = await this.#readCursor();
    if (cursor === undefined) return false;
    if (!this.#progress.isAt(cursor.value.position))
      throw new Unavailable(
        `Another follower has applied changes to the ${this.#session.server.kind}`,
      );
    const stopAt = this.#context.recopy?.until ?? (await this.#stopOf(cursor.value));
    if (!this.#progress.admits(first, stopAt)) return true;
    const [change] = first.changes;
    if (change?.kind === 'ddl') {
      const context = { ...this.#context, cursor, transaction: nameOf(first) };
      const { recopy } = cursor.value;
      cursor = await (recopy
        ? bypassDdl(this.#session, change, context, recopy)
        : applyDdl(this.#session, change, context));
    }
    await this.#applyBatch(cursor, first, stopAt);
    return true;
  }

  async #stopOf({ stopAt }: Cursor): Promise<MigrationPosition | undefined> {
    if (stopAt === undefined) return undefined;
    const holder = await this.#session.value(`SELECT IS_USED_LOCK(${VERIFY_LOCK})`);
    return holder === undefined ? undefined : stopAt;
  }

  async #applyBatch(
    cursor: Sequenced<Cursor>,
    first: StreamedPart,
    stopAt: MigrationPosition | undefined,
  ): Promise<void> {
    const deadline = performance.now() + BATCH.ms;
    this.#skipped = cursor.value.skipped;
    await this.#writer.begin(first.format);
    for (let bytes = 0; ;) {
      const next = await this.#parts.peek();
      if (next !== first && !canJoin(first, next)) break;
      if (!this.#progress.admits(next, stopAt)) break;
      await this.#write(await this.#parts.take(), cursor.value);
      bytes += next.bytes;
      const isFull = bytes > BATCH.bytes || performance.now() > deadline;
      if (next.isLast && (isFull || this.#parts.isEmpty)) break;
    }
    await this.#writer.flush();
    if (!this.#progress.isAt(cursor.value.position))
      await CURSOR.replace(this.#session, cursor, {
        ...cursor.value,
        position: this.#progress.position,
        skipped: this.#skipped,
      });
    await this.#writer.commit();
  }

  async #skip(write: StatementWrite): Promise<void> {
    await this.#prover.prove(write, this.#progress.position);
    const { statements = 0, databases = [] } = this.#skipped ?? {};
    this.#skipped = {
      statements: statements + 1,
      databases: [...new Set([...databases, ...write.databases])].slice(0, MAX_SKIPPED_DATABASES),
    };
    for (const name of write.databases.filter((one) => !this.#logged.has(one))) {
      this.#logged.add(name);
      this.#context.log?.(`skipping writes in statement format to ${name}, which is not migrated`);
    }
  }

  async #write(part: StreamedPart, { recopy }: Cursor): Promise<void> {
    for (const change of part.changes) {
      if (change.kind === 'rows') {
        const rows = recopy ? bypassRows(change, recopy) : change;
        if (rows !== undefined) await this.#writer.write(rows);
      } else if (change.kind === 'statement') await this.#skip(change);
      else if (change.kind === 'savepoint') {
        await this.#writer.flush();
        await this.#session.execute(change.sql);
      }
    }
    this.#progress.add(part);
    // Send a periodic no-op, so that the session does not reach `wait_timeout`. The session would
    // otherwise be idle while the applier skips a large transaction on a database outside the
    // migration.
    if (performance.now() - this.#keptAliveAt < KEEPALIVE_MS) return;
    this.#keptAliveAt = performance.now();
    await this.#session.query('DO 0');
  }
}
