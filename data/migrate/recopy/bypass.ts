import { type Cursor, CURSOR, type Recopy } from '../cursor.ts';
import { applyDdl, type DdlContext } from '../ddl/apply.ts';
import type { Ddl } from '../ddl/classify.ts';
import { Broken } from '../errors.ts';
import type { MigrationSession } from '../session.ts';
import type { Sequenced } from '../stored-row.ts';
import { type Rows, withoutParentChecks } from '../stream/rows.ts';
import { includes } from './names.ts';

/* How the follower treats changes on its way to the snapshot of a recopy. */

/** DDL has failed on a table that will be copied again, but has not been given up yet. */
export class DdlInTheWay extends Broken {}

/** Returns the row changes to apply instead of `rows`, if any. */
export function bypassRows(
  rows: Rows,
  { abandoned = [], suspects = [] }: Recopy,
): Rows | undefined {
  if (includes(abandoned, rows.target)) return undefined;
  return suspects.includes(rows.target.name.toLowerCase()) ? withoutParentChecks(rows) : rows;
}

/** Every word of the statement that could be the name of a table, in lowercase. */
function namesIn({ statement, action, target, tail }: Ddl): readonly string[] {
  if (action === 'CREATE TRIGGER')
    return [
      statement
        .nameIn(tail.slice(tail.findIndex(({ word }) => word === 'ON') + 1))
        .name.toLowerCase(),
    ];
  if (!/ (?:TABLE|INDEX)$/.test(action)) return [];
  const words = tail
    .filter(({ text }) => !/^['(),.]/.test(text))
    .map((one) => statement.nameOf(one));
  return [target.name, ...words].map((name) => name.toLowerCase());
}

/**
 * Applies DDL like {@link applyDdl}. If it names a suspect table, all tables that it names become
 * suspect, as a RENAME requires. It may then also fail, because their definitions are compared.
 */
export async function bypassDdl(
  session: MigrationSession,
  ddl: Ddl,
  context: DdlContext,
  job: Recopy,
): Promise<Sequenced<Cursor>> {
  const { tables, abandoned = [], suspects = [] } = job;
  const names = namesIn(ddl);
  const isSuspect = names.some((name) => suspects.includes(name));
  let { cursor } = context;
  if (isSuspect) {
    const recopy = { ...job, suspects: [...new Set([...suspects, ...names])] };
    cursor = await CURSOR.replace(session, cursor, { ...cursor.value, recopy });
  }
  try {
    return await applyDdl(session, ddl, { ...context, cursor });
  } catch (error) {
    if (!(error instanceof Broken)) throw error;
    // DROP TRIGGER does not name its table, whose triggers an interrupted attempt may have dropped.
    const isMoot = ddl.action === 'DROP TRIGGER' && abandoned.length > 0;
    if (isSuspect || isMoot) {
      context.log?.(`skipped DDL while copying tables again. ${error.message}`);
      return (await CURSOR.read(session)) ?? cursor;
    }
    const isInTheWay =
      ddl.action === 'DROP TRIGGER' ||
      tables.some(({ name }) => names.includes(name.toLowerCase()));
    throw isInTheWay ? new DdlInTheWay(error.message) : error;
  }
}
