import { type Edit, edited, findWords, type Token } from '../../common/sql/dump-tokens.ts';
import { literal } from '../../common/sql/quote.ts';
import { Cursor } from './dump/cursor.ts';
import { namesIn, type StoredObject } from './dump/objects.ts';
import { SCRATCH_SERVER } from './errors.ts';
import { databaseOf } from './rehearse.ts';
import type { Workspace } from './workspace.ts';

/*
 * An import loads a dump into temporary staging databases first. This module rewrites the dump's
 * SQL to have the same effect there as in the real databases.
 */

type Source = Pick<StoredObject, 'sql' | 'line' | 'settings'>;

/**
 * A routine with one of these keywords is not created during the load, because calling it could
 * change the staging databases' schema or roll back the import's transaction.
 */
const UNSAFE_IN_ROUTINE = /^(?:CREATE|DROP|RENAME|PREPARE|ROLLBACK)$/;

const readsCatalog = (tokens: readonly Token[]): boolean =>
  tokens.some(({ text }) => /^`?information_schema`?$/i.test(text));

function editsIn(
  source: Source,
  tokens: readonly Token[],
  current: string,
  workspace: Workspace,
): readonly Edit[] {
  const { plan } = workspace;
  const name = literal(plan.databases.get(current)?.target ?? current);
  return [
    ...namesIn(source).qualified.flatMap((one) =>
      databaseOf(plan, one) ? { ...one.qualifier, text: workspace.staging(one.database) } : [],
    ),
    ...tokens.flatMap(({ word, start }, at) => {
      const closing = tokens[at + 2];
      const isCall =
        /^(?:DATABASE|SCHEMA)$/.test(word) && tokens[at + 1]?.word === '(' && closing?.word === ')';
      return isCall ? { start, end: closing.end, text: `(${name})` } : [];
    }),
  ];
}

/**
 * Returns the edits that redirect a query to the staging databases.
 * @param sql the cursor's statement, or a part of that statement
 * @throws Refusal if the query reads information_schema or ROW_COUNT(), whose results differ during
 * an import
 */
export function queryEdits(cursor: Cursor, sql: string, workspace: Workspace): readonly Edit[] {
  const source = { ...cursor.statement, sql, settings: cursor.settings };
  const tokens = new Cursor(source, cursor.settings).rest();
  if (readsCatalog(tokens) || findWords(tokens, 'ROW_COUNT (') !== -1)
    cursor.refuse(
      `reads information_schema or ROW_COUNT(), which differ during an import. ${SCRATCH_SERVER}`,
    );
  return editsIn(source, tokens, cursor.database, workspace);
}

/**
 * Rewrites the CREATE statement of a stored object, such as a routine, for the staging databases.
 * @returns undefined if the object must not run while the dump is loaded. The object is then not
 * created, so statements that use it fail.
 */
export function stagedDefinition(object: StoredObject, workspace: Workspace): string | undefined {
  const { type, sql, settings, database } = object;
  const tokens = new Cursor(object, settings).rest();
  const isUnsafe =
    readsCatalog(tokens) || tokens.slice(1).some(({ word }) => UNSAFE_IN_ROUTINE.test(word));
  if (type === 'EVENT' || (isUnsafe && type !== 'TRIGGER')) return undefined;
  return edited(sql, editsIn(object, tokens, database, workspace));
}
