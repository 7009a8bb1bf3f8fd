import { unlessAborted } from './async.ts';
import { type Row, Session, type Target, statementDeadline } from './connections/connections.ts';
import { type DriverError, type Failure, MigrationFailed, Superseded, classify } from './errors.ts';
import type { Log } from './log.ts';
import type { Primary, Topology } from './topology/topology.ts';
import { SCHEMA } from './writes/once.ts';
import { Final, type Writer } from './writes/retry.ts';

/** A schema change. */
export interface Migration {
  /** Recorded when the migration is applied. Must be unique. */
  readonly name: string;
  /**
   * The SQL statements. Each must be idempotent: after a failover, the migration starts again from
   * the first statement, and DDL that already ran is not rolled back.
   */
  readonly statements: readonly string[];
  /** Applies the migration only to a database in which this earlier migration is recorded. */
  readonly after?: string;
}

export interface MigrateOptions {
  /** An account with DDL privileges. */
  readonly account: Omit<Target, 'member'>;
  readonly writer: Writer;
  readonly log: Log;
  readonly signal: AbortSignal;
}

/** Connection timeout. */
const CONNECT_MS = 2000;
/** Timeout for listing the applied migrations. */
const LIST_MS = 1000;
const NO_SUCH_TABLE = 1146;

const DONE = new Set([
  1060, // ER_DUP_FIELDNAME: the column already exists
  1061, // ER_DUP_KEYNAME: the index already exists
  1091, // ER_CANT_DROP_FIELD_OR_KEY: the column or index is already dropped
]);

/**
 * This library's own schema migration. It creates the idempotency key table and the stored
 * procedure that commits writes.
 */
const OWN: Migration = { name: 'mysql-client-2', statements: SCHEMA };

const HISTORY = `CREATE TABLE IF NOT EXISTS migration (
  name VARCHAR(100) CHARACTER SET ascii NOT NULL PRIMARY KEY,
  executed_at DATETIME NOT NULL DEFAULT CURRENT_TIMESTAMP)`;

const LIST = 'SELECT name FROM migration';
/** Takes the lock that lets only one process migrate at a time, waiting up to 30 seconds for it. */
const LOCK = "SELECT GET_LOCK('holdfast.migrations', 30) AS got";

const left = (
  migrations: readonly Migration[],
  history: readonly Row[] | undefined,
): readonly Migration[] => {
  const done = new Set(history?.map(({ name }) => String(name)));
  return [OWN, ...migrations].filter(
    ({ name, after }) => !done.has(name) && (after === undefined || done.has(after)),
  );
};

/**
 * Whether all migrations are applied, by any process. Needs only the SELECT privilege.
 * @returns undefined when no primary responds within one second
 */
export async function isMigrated(
  migrations: readonly Migration[],
  topology: Topology,
): Promise<boolean | undefined> {
  const signal = AbortSignal.timeout(LIST_MS);
  try {
    const { pool } = await topology.waitForPrimary(signal);
    const { sets } = await pool.run(LIST, [], { deadlineMs: LIST_MS, signal });
    return left(migrations, sets[0]).length === 0;
  } catch (error) {
    return (error as DriverError).errno === NO_SUCH_TABLE ? false : undefined;
  }
}

/**
 * Applies pending migrations on the current primary. A lock lets one process migrate while the
 * others wait. After a failover, the work resumes on the new primary.
 * @throws MigrationFailed, which names the migration
 * @throws the signal's reason if the signal is aborted
 */
export const migrate = (migrations: readonly Migration[], options: MigrateOptions): Promise<void> =>
  options.writer.untilDone(
    ({ primary }) =>
      whilePrimary(primary, options, (superseded) =>
        migrateOn(primary, migrations, { ...options, superseded }),
      ),
    { signal: options.signal, deadline: Infinity },
  );

/**
 * Gives `work` a signal that is aborted when a newer primary is found. There is no deadline:
 * altering a large table can take hours, and a retry would start from the beginning.
 */
async function whilePrimary(
  { epoch, pool: { member } }: Primary,
  { writer, signal }: MigrateOptions,
  work: (superseded: AbortSignal) => Promise<void>,
): Promise<void> {
  const { topology } = writer.options;
  const superseded = new AbortController();
  const stopWatching = topology.onChange(() => {
    if ((topology.primary()?.epoch ?? 0) > epoch)
      superseded.abort(new Superseded(`${member.name} is no longer the primary`));
  });
  try {
    await work(AbortSignal.any([signal, superseded.signal]));
  } finally {
    stopWatching();
  }
}

async function migrateOn(
  { pool: { member } }: Primary,
  migrations: readonly Migration[],
  { account, log, signal, superseded }: MigrateOptions & { readonly superseded: AbortSignal },
): Promise<void> {
  using connecting = statementDeadline(member, CONNECT_MS, signal);
  const session = await Session.open(
    { member, ...account },
    connecting.signal,
    () => undefined,
  ).catch((error: unknown) => failed(`Logging in as ${account.user}`, error, signal));
  const run = async (
    what: string,
    sql: string,
    values: readonly unknown[] = [],
  ): Promise<readonly Row[]> => {
    const results = await unlessAborted(session.send(sql, values), superseded).catch(
      (error: DriverError) =>
        // Ignore errors such as "column already exists": the statement ran before, but a failover
        // kept the migration from being recorded.
        DONE.has(error.errno ?? 0) ? undefined : failed(what, error, signal),
    );
    return results?.sets[0] ?? [];
  };
  try {
    while ((await run('Acquiring the migration lock', LOCK))[0]?.['got'] !== 1)
      log.info({ member: member.name }, 'Waiting for another process to finish its migrations');
    await run('Creating the migration table', HISTORY);
    const history = await run('Reading the migration table', LIST);
    for (const { name, statements } of left(migrations, history)) {
      for (const statement of statements) await run(`The migration ${name}`, statement);
      await run(
        `Recording the migration ${name}`,
        'INSERT IGNORE INTO migration (name) VALUES (?)',
        [name],
      );
      log.info({ migration: name, member: member.name }, 'Migration applied');
    }
  } finally {
    // Closing the session releases the migration lock.
    session.destroy();
  }
}

/** Transient failures, after which a retry may succeed. */
const PASSING: readonly Failure[] = ['contended', 'leaving', 'superseded'];

/**
 * Handles a failed migration statement. A transient error is rethrown unchanged, so that the
 * migration is retried.
 * @throws Final, which prevents retries, for any other error
 */
function failed(what: string, error: unknown, signal: AbortSignal): never {
  signal.throwIfAborted();
  if (PASSING.includes(classify(error))) throw error;
  const cause = new MigrationFailed(`${what} failed: ${(error as Error).message}`, {
    cause: error,
  });
  throw new Final('The migration cannot be retried', { cause });
}
