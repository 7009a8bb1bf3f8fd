import { literal, qualified, quoted } from '../../../common/sql/quote.ts';
import { recopyCommand } from '../recopy/names.ts';
import type { MigrationSession } from '../session.ts';
import type { Ddl } from './classify.ts';
import { columnsOf } from './columns.ts';
import { wordsOf } from './statement.ts';

/*
 * Detects statements that would succeed on the destination, but with a different result than on the
 * origin.
 */

export interface StoredColumn {
  /** The column name in lowercase. */
  readonly name: string;
  readonly type: string;
  readonly keyKind: string;
}

/**
 * Reads the current columns of the table that the DDL statement will change. Empty if there is no
 * such table.
 */
export const storedColumns = (
  session: MigrationSession,
  { target }: Ddl,
): Promise<readonly StoredColumn[]> =>
  session.query<StoredColumn>(`SELECT LOWER(column_name) AS name, column_type AS type,
    column_key AS keyKind FROM information_schema.columns
    WHERE table_schema = ${literal(target.database)} AND table_name = ${literal(target.name)}`);

/**
 * Matches nondeterministic column defaults, with which ADD COLUMN would store different values on
 * the two servers. The migration checks for these defaults, because MySQL does not reject all of
 * them in every release and binlog format.
 */
const VOLATILE =
  / DEFAULT \(.* (?:(?:UUID|UUID_SHORT|RAND|RANDOM_BYTES|SYSDATE|CONNECTION_ID|DATABASE|SCHEMA|(?:SESSION_|SYSTEM_)?USER|CURRENT_ROLE) \(|CURRENT_USER )/;

async function tableHazard(
  session: MigrationSession,
  ddl: Ddl,
  stored: readonly StoredColumn[],
): Promise<string | undefined> {
  const { statement, target, tail } = ddl;
  if (/\b(?:DISCARD|IMPORT) (?:PARTITION .*)?TABLESPACE$/.test(wordsOf(tail)))
    return 'the content of a tablespace is not in the binary log. Load the rows with SQL';
  const remedy = `Run ${recopyCommand([target])} to copy the result`;
  const isKeyless = !stored.some(({ keyKind }) => keyKind === 'PRI');
  const hasOneOrder = !isKeyless || /ORDER BY `?holdfast_row_hash\b/i.test(statement.query.sql);
  const hasRows = async (count: number, where = 'TRUE'): Promise<boolean> =>
    (
      await session.query(
        `SELECT 1 FROM ${qualified(target.database, target.name)} WHERE ${where} LIMIT ${count}`,
      )
    ).length === count;
  for (const { name, isNew, definition } of columnsOf(ddl)) {
    const words = wordsOf(definition);
    if (isNew && VOLATILE.test(words) && (await hasRows(1)))
      return `each server would compute other values. ${remedy}`;
    if (hasOneOrder || !/^SERIAL\b| AUTO_INCREMENT\b| SERIAL DEFAULT/.test(words)) continue;
    const isUnnumbered =
      isNew || (await hasRows(1, `IFNULL(${quoted(statement.nameOf(name))}, 0) = 0`));
    if (isUnnumbered && (await hasRows(2)))
      return `each server would number the rows of this keyless table in its own order. ${remedy}`;
  }
  return undefined;
}

/**
 * Checks whether a DDL statement is safe to apply on the destination.
 * @returns why the statement must not be applied, with the remedy; undefined if it is safe
 */
export async function hazardOf(
  session: MigrationSession,
  ddl: Ddl,
  stored: readonly StoredColumn[],
): Promise<string | undefined> {
  const {
    action,
    tail,
    statement: { query },
  } = ddl;
  const setsEngine =
    action === 'CREATE TABLE' || (action === 'ALTER TABLE' && /\bENGINE /.test(wordsOf(tail)));
  if (setsEngine && !query.isAtomic && !wordsOf(tail).includes('START TRANSACTION'))
    return 'only InnoDB tables can be migrated. Convert the table with ALTER TABLE … ENGINE = InnoDB';
  return action === 'ALTER TABLE' ? tableHazard(session, ddl, stored) : undefined;
}
