import { FOLLOW_DATABASE } from '../../../common/names.ts';
import { differences } from '../../../common/servers/mysql/fingerprints/fingerprints.ts';
import { literal, literals, qualified } from '../../../common/sql/quote.ts';
import { Rejected } from '../errors.ts';
import type { MigrationSession } from '../session.ts';
import { definitionsOf } from './definitions.ts';
import { withBuiltInHashCalls } from './hash-calls.ts';

/** The properties of a view that {@link definitionsOf} hashes. */
interface View {
  readonly query: string;
  readonly options: string;
}

async function viewsOf(
  session: MigrationSession,
  databases: readonly string[],
): Promise<Map<string, View>> {
  const rows = await session.query<View & { db: string; name: string }>(
    `SELECT TABLE_SCHEMA AS db, TABLE_NAME AS name, VIEW_DEFINITION AS query,
        CONCAT_WS(' ', CHECK_OPTION, DEFINER, SECURITY_TYPE) AS options
      FROM information_schema.VIEWS WHERE TABLE_SCHEMA IN ${literals(databases)}`,
  );
  return new Map(rows.map((row) => [`view ${qualified(row.db, row.name)}`, row]));
}

/**
 * Normalizes a view's query for comparison, by creating a throwaway view through the `scratch`
 * session and reading its definition back. MySQL rewrites the query whenever a view is created, and
 * each version does so differently. A view and its copy can therefore have different text.
 */
async function rewritten(scratch: MigrationSession, stored: string, times = 2): Promise<string> {
  const query = withBuiltInHashCalls(stored);
  const view = `${FOLLOW_DATABASE}.rewritten`;
  try {
    await scratch.query(`CREATE OR REPLACE SQL SECURITY INVOKER VIEW ${view} AS ${query}`);
  } catch (error) {
    if (error instanceof Rejected) return query;
    throw error;
  }
  const next = await scratch.value(`SELECT VIEW_DEFINITION FROM information_schema.VIEWS
    WHERE TABLE_SCHEMA = ${literal(FOLLOW_DATABASE)} AND TABLE_NAME = 'rewritten'`);
  await scratch.query(`DROP VIEW ${view}`);
  if (!next) return query;
  return times === 1 ? withBuiltInHashCalls(next) : rewritten(scratch, next, times - 1);
}

/**
 * Lists the database objects whose definitions differ between the two servers.
 * @param scratch a second session on the destination server, used to create a throwaway view. The
 * session must hold APPLY_LOCK and have no open transaction
 */
export async function compareDefinitions(
  origin: MigrationSession,
  destination: MigrationSession,
  scratch: MigrationSession,
  databases: readonly string[],
): Promise<readonly string[]> {
  const unequal = new Set(
    differences(
      await definitionsOf(origin, databases),
      await definitionsOf(destination, databases),
    ),
  );
  if (unequal.size === 0) return [];
  const copies = await viewsOf(destination, databases);
  for (const [what, view] of await viewsOf(origin, databases)) {
    const copy = copies.get(what);
    if (!unequal.has(what) || copy?.options !== view.options) continue;
    if ((await rewritten(scratch, view.query)) === (await rewritten(scratch, copy.query)))
      unequal.delete(what);
  }
  return [...unequal];
}
