import { literals, qualified, quoted } from '../../../common/sql/quote.ts';
import { floatDefault } from '../copy/float-default.ts';
import { Rejected } from '../errors.ts';
import { blocker, type Finding } from './finding.ts';
import { columnOf, ON_SOURCE } from './remedies.ts';
import type { Schema } from './subject.ts';

/*
 * Finds definitions that SHOW CREATE TABLE does not reproduce exactly. information_schema has the
 * same flaw, so verification would not notice that the copy differs.
 */

type Row = Readonly<Record<'db' | 'owner' | 'name' | 'shown' | 'length', string>>;

/** The MySQL error codes for a dropped column (ER_BAD_FIELD_ERROR) or table (ER_NO_SUCH_TABLE). */
const DROPPED = new Set([1054, 1146]);

const columnsWhere = ({ source, databases }: Schema, condition: string): Promise<readonly Row[]> =>
  source.query<Row>(`SELECT TABLE_SCHEMA AS db, TABLE_NAME AS owner, COLUMN_NAME AS name,
      COLUMN_DEFAULT AS shown, CHARACTER_MAXIMUM_LENGTH AS length
    FROM information_schema.COLUMNS JOIN information_schema.TABLES USING (TABLE_SCHEMA, TABLE_NAME)
    WHERE TABLE_SCHEMA IN ${literals(databases)} AND TABLE_TYPE = 'BASE TABLE' AND ${condition}`);

/**
 * Finds ENUM and SET labels that may contain a character outside utf8mb3, which MySQL shows as `?`.
 */
export async function lossyLabels(schema: Schema): Promise<readonly Finding[]> {
  const columns = await columnsWhere(
    schema,
    "COLUMN_TYPE LIKE '%?%' AND CHARACTER_SET_NAME REGEXP '^(utf8mb4|utf16|utf32|gb18030)'",
  );
  const findings: Finding[] = [];
  for (const { db, owner, name, shown, length } of columns) {
    const table = qualified(db, owner);
    const { definition } = await columnOf(schema.source, table, name);
    const type = definition.replace(/^\w+\((?:'[^']*',?)+\)/, `VARCHAR(${length})`);
    findings.push(
      blocker(
        `An ENUM or SET value of the column ${quoted(name)} of ${table} has an emoji or a question mark, which MySQL exports alike.`,
        'For a question mark, CHARACTER SET utf8mb3 is enough. Otherwise, change it on the source to VARCHAR, which sorts alphabetically:',
        `ALTER TABLE ${table} MODIFY ${quoted(name)} ${type};`,
        /\?|^0x/.test(shown) ? "Then set the column's default again." : [],
      ),
    );
  }
  return findings;
}

/** Finds FLOAT defaults that lose precision, because MySQL shows only six digits. */
export async function lossyDefaults(schema: Schema): Promise<readonly Finding[]> {
  const columns = await columnsWhere(
    schema,
    "DATA_TYPE = 'float' AND COLUMN_DEFAULT <> '0' AND EXTRA NOT LIKE '%GENERATED%'",
  );
  const findings: Finding[] = [];
  for (const { db, owner, name, shown } of columns) {
    const table = qualified(db, owner);
    const column = quoted(name);
    const exact = await floatDefault(schema.source, table, column).catch((error: unknown) => {
      if (!(error instanceof Rejected && DROPPED.has(error.errno))) throw error;
    });
    if (exact === undefined || Number(exact) === Math.fround(Number(shown))) continue;
    findings.push(
      blocker(
        `MySQL exports the default of the column ${column} of ${table} rounded to ${shown}.`,
        ON_SOURCE,
        // `+ 0` makes the default an expression, which MySQL exports exactly. A plain literal would
        // be rounded again.
        `ALTER TABLE ${table} ALTER ${column} SET DEFAULT (${exact} + 0);`,
      ),
    );
  }
  return findings;
}
