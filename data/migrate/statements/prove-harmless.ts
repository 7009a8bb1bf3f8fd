import { qualified, quoted } from '../../../common/sql/quote.ts';
import type { Named } from '../../../common/sql/token-cursor.ts';
import { nameOf, parseName } from '../access/accounts.ts';
import type { Statement } from '../ddl/statement.ts';
import { ddlAhead, type Mention } from '../ddl/upcoming-statements.ts';
import { Unavailable } from '../errors.ts';
import { currentPosition, hasReached, type MigrationPosition } from '../position.ts';
import type { Server } from '../server.ts';
import { MigrationSession } from '../session.ts';
import { loggedSince } from '../stream/logged-events.ts';
import {
  hasCascades,
  hasFunction,
  hasTriggers,
  isBaseTable,
  isVisibleTable,
  seesTriggers,
} from './catalog.ts';
import type { Reach, StatementWrite } from './write.ts';

const pathOf = ({ database, name }: Named): string => qualified(database, name);

/** The tables and the possible stored functions that a statement names. */
interface Used {
  readonly tables: readonly Named[];
  readonly functions?: { readonly database: string; readonly names: readonly string[] };
}

function usedBy(statement: Statement, reach: Reach, side: 'migrated' | 'unselected'): Used {
  const { database } = statement;
  const { target, read, calls: names } = reach;
  const isOnSide = (name: string): boolean => statement.isSelected(name) === (side === 'migrated');
  return {
    tables: (read ? [target, read] : [target]).filter((table) => isOnSide(table.database)),
    ...(isOnSide(database) && { functions: { database, names } }),
  };
}

async function doubtAbout(
  session: MigrationSession,
  { tables, functions }: Used,
  isTable: typeof isBaseTable,
): Promise<string | undefined> {
  for (const table of tables)
    if (!(await isTable(session, table))) return `${pathOf(table)} is a view, or no longer exists`;
  if (functions && (await hasFunction(session, functions.database, functions.names)))
    return 'it calls a stored function';
  return undefined;
}

/**
 * Proves that writes in statement format have changed no migrated table, as for those of
 * pt-table-checksum, which read migrated tables and write elsewhere.
 *
 * The destination shows the migrated objects as they were when a statement ran. Other objects are
 * looked up on the origin, whose binary log must show that nothing relevant was removed since.
 */
export class WriteProver {
  readonly #origin: Server;
  readonly #destination: MigrationSession;
  readonly #signal: AbortSignal;
  /** The DDL up to `until`, kept so that a backlog is read once and not for each statement. */
  #scan: { readonly until: MigrationPosition; readonly ddl: readonly Mention[] } | undefined;
  /** For the unselected objects of a statement, the position up to which they are harmless. */
  readonly #proven = new Map<string, MigrationPosition>();

  constructor(origin: Server, destination: MigrationSession, signal: AbortSignal) {
    this.#origin = origin;
    this.#destination = destination;
    this.#signal = signal;
  }

  /**
   * @param position the position before the statement's transaction
   * @throws Broken without a proof, or Unavailable if the proof needs another privilege
   */
  async prove({ statement, reach }: StatementWrite, position: MigrationPosition): Promise<void> {
    if (reach === undefined) return;

    const doubt =
      (await doubtAbout(this.#destination, usedBy(statement, reach, 'migrated'), isVisibleTable)) ??
      (await this.#doubtOnOrigin(statement, reach, position));
    if (doubt !== undefined)
      statement.refuse(
        `it was logged as a statement, and may have changed a migrated table, because ${doubt}. ` +
          'Set binlog_format = ROW for every session',
      );
  }

  async #doubtOnOrigin(
    statement: Statement,
    reach: Reach,
    position: MigrationPosition,
  ): Promise<string | undefined> {
    const { target } = reach;
    const used = usedBy(statement, reach, 'unselected');
    const key = JSON.stringify(used);
    if (!hasReached(position, this.#proven.get(key) ?? position)) return undefined;

    using origin = await MigrationSession.open(this.#origin, this.#signal);
    const now = await currentPosition(origin);
    await requireTriggerPrivilege(origin, target);
    if (await hasTriggers(origin, target)) return `${pathOf(target)} has a trigger`;
    if (await hasCascades(origin, target)) return `changes to ${pathOf(target)} cascade`;
    const doubt =
      (await doubtAbout(origin, used, isBaseTable)) ??
      (await this.#doubtInLog(origin, statement, reach, position));
    if (doubt === undefined) this.#proven.set(key, now);
    return doubt;
  }

  async #doubtInLog(
    origin: MigrationSession,
    statement: Statement,
    reach: Reach,
    position: MigrationPosition,
  ): Promise<string | undefined> {
    const kept = this.#scan && !hasReached(position, this.#scan.until) ? this.#scan : undefined;
    const until = await currentPosition(origin);
    const events = loggedSince(this.#origin, kept?.until ?? position, this.#signal, until);
    const added = await Array.fromAsync(ddlAhead(events, statement.scope, this.#destination));
    this.#scan = { until, ddl: [...(kept?.ddl ?? []), ...added] };
    const ddl = this.#scan.ddl.find((one) => mayHide(one, statement, reach));
    if (ddl === undefined) return undefined;
    if (kept === undefined) return `a later ${ddl.action} may have changed an object that it uses`;
    // The kept DDL may precede this statement.
    this.#scan = undefined;
    return this.#doubtInLog(origin, statement, reach, position);
  }
}

/** Whether later DDL may have removed a trigger, view or function that the statement used. */
function mayHide({ action, names }: Mention, statement: Statement, reach: Reach): boolean {
  const { target, read = target, calls } = reach;
  const has = (name: string): boolean => names.has(name.toLowerCase());
  const isAbout = (database: string): boolean => !statement.isSelected(database) && has(database);
  if (action === 'DROP TRIGGER') return isAbout(target.database);
  // The names of routines ignore accents, so a name that is not ASCII may equal any other.
  if (action === 'DROP FUNCTION')
    return (
      isAbout(statement.database) &&
      calls.some((name) => has(name) || /[^ -~]/.test([name, ...names].join()))
    );
  if (/^DROP (?:DATABASE|SCHEMA)$/.test(action))
    return [target.database, read.database, statement.database].some(isAbout);
  return (
    (action.startsWith('DROP') || has('rename')) &&
    [target, read].some(({ database, name }) => isAbout(database) && has(name))
  );
}

async function requireTriggerPrivilege(origin: MigrationSession, target: Named): Promise<void> {
  if (await seesTriggers(origin, target.database)) return;
  const account = nameOf(parseName((await origin.value('SELECT CURRENT_USER()')) ?? ''));
  throw new Unavailable(
    `A write to ${pathOf(target)} was logged as a statement, and can be skipped if that table has ` +
      `no triggers. To make them visible, run on the ${origin.server.kind}: ` +
      `GRANT TRIGGER ON ${quoted(target.database)}.* TO ${account}`,
  );
}
