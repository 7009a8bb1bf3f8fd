import { literal } from '../../common/sql/quote.ts';
import type { Named } from '../../common/sql/token-cursor.ts';
import type { TableStep } from './dump/steps.ts';
import type { DumpSession } from './session.ts';
import type { Workspace } from './workspace.ts';

/** MySQL error codes for a foreign key violation in which the parent row is missing. */
export const NO_PARENT: ReadonlySet<number> = new Set([1216, 1452]);

/** Advice appended to MySQL's "Incorrect string value" error. */
export const WRONG_ENCODING =
  "The file's encoding is not the one that it declares. Dump again with " +
  '--default-character-set=utf8mb4, and do not save the file from an editor';

const ER_DUP_ENTRY = 1062;
const WARN_DATA_TRUNCATED = 1265;
const ER_TRUNCATED_WRONG_VALUE_FOR_FIELD = 1366;
/** Warning codes which mean that MySQL stored a different value than the one in the dump. */
const VALUE_CHANGED = new Set([
  1048,
  1263,
  1264,
  WARN_DATA_TRUNCATED,
  1292,
  ER_TRUNCATED_WRONG_VALUE_FOR_FIELD,
  1406,
]);

/**
 * Rejects a statement whose warnings show that MySQL stored a different value than the dump has.
 * Dumps run without strict mode, so such a change causes a warning instead of an error.
 */
export async function checkWarnings(
  session: DumpSession,
  workspace: Workspace,
  step: TableStep,
): Promise<void> {
  const { notes } = workspace.plan;
  const table = `${step.database}.${step.name}`;
  const enums = new Map<string, boolean>();
  const warnings = await session.query('SHOW WARNINGS');
  // If MySQL's warnings can no longer be read, tell the user that the rows were not checked. The
  // warnings are lost when a statement contains the words SET NAMES, because the driver then sends
  // another query, which clears them.
  if (warnings.length === 0 && step.kind === 'rows')
    notes.add("Could not read MySQL's warnings; compare the rows with the source", table);
  for (const [, code, message = ''] of warnings) {
    const errno = Number(code);
    if (errno === ER_DUP_ENTRY) notes.add('INSERT IGNORE skipped duplicate rows', table);
    if (NO_PARENT.has(errno)) notes.add('INSERT IGNORE skipped rows without a parent', table);
    if (!VALUE_CHANGED.has(errno)) continue;
    const column = /column '(.*)' at row/.exec(message)?.[1] ?? '';
    if (errno === WARN_DATA_TRUNCATED && !enums.has(column))
      enums.set(column, await isEnum(session, workspace, step, column));
    if (errno === WARN_DATA_TRUNCATED && enums.get(column) === true) {
      notes.add("Stored ENUM values that are not in the column's list as ''", table);
      continue;
    }
    const remedy = /string value/.test(message) ? WRONG_ENCODING : 'Correct the value';
    step.cursor.refuse(`would not store a value unchanged: ${message}. ${remedy}`);
  }
}

/**
 * Whether the column is an ENUM, for which a warning can be harmless. A dump writes an ENUM's
 * special error value as ''. Loading '' causes a warning, even though MySQL stores the original
 * value.
 */
async function isEnum(
  session: DumpSession,
  workspace: Workspace,
  { database, name }: Named,
  column: string,
): Promise<boolean> {
  const found = await session.query(`SELECT 1 FROM information_schema.columns
      WHERE table_schema = '${workspace.staging(database)}' AND table_name = ${literal(name)}
        AND column_name = ${literal(column)} AND data_type = 'enum'`);
  return found.length > 0;
}
