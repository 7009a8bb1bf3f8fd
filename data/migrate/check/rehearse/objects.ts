import { edited, findWords } from '../../../../common/sql/dump-tokens.ts';
import { refusedIn } from '../../../../common/sql/incompatible.ts';
import { textOf } from '../../../../common/sql/latin1.ts';
import { qualified } from '../../../../common/sql/quote.ts';
import { createAll, createObject, type SchemaObject } from '../../copy/objects.ts';
import { ignoreRejected, type Rejected } from '../../errors.ts';
import type { MigrationSession } from '../../session.ts';
import { changeOrDrop, ON_SOURCE } from '../remedies.ts';
import { relocated, type ScratchOf, tokensOf } from './relocate.ts';

export interface Stage {
  readonly session: MigrationSession;
  readonly scratchOf: ScratchOf;
  /** The name of a database that does not exist. */
  readonly nowhere: string;
  readonly report: (text: string) => void;
}

/** MySQL does not resolve the names in a stored program when it creates one, so those stay. */
function rehearsedSql({ type, sql }: SchemaObject, { scratchOf, nowhere }: Stage): string {
  // A foreign key must not attach to a table of the cluster. Another check reports the engine.
  if (type === 'TABLE')
    return relocated(sql, (name) => scratchOf(name) ?? nowhere).replace(
      /^(\).*? ENGINE=)\w+/m,
      '$1InnoDB',
    );
  // The definers do not exist yet.
  if (type === 'VIEW')
    return relocated(sql, scratchOf).replace(
      ' SQL SECURITY DEFINER VIEW ',
      ' SQL SECURITY INVOKER VIEW ',
    );
  return sql;
}

/**
 * Replaces a function with one that has only its signature. Views and statements that call it then
 * need no definer, and none of the source's code can run.
 */
async function stub(session: MigrationSession, object: SchemaObject): Promise<void> {
  const tokens = tokensOf(object.sql, object.mode).filter(({ depth }) => depth === 0);
  const start = object.sql.indexOf('\n', tokens[findWords(tokens, ') RETURNS')]?.end);
  const text = ' DETERMINISTIC SQL SECURITY INVOKER RETURN NULL';
  await session.query(`DROP FUNCTION IF EXISTS ${qualified(object.database, object.name)}`);
  const sql = edited(object.sql, [{ start, end: object.sql.length, text }]);
  await createObject(session, { ...object, sql }).catch(ignoreRejected);
}

/** Creates the objects in the scratch databases, and returns the errors of those that fail. */
export function rehearseObjects(
  objects: readonly SchemaObject[],
  stage: Stage,
): Promise<ReadonlyMap<SchemaObject, Rejected>> {
  const { session, scratchOf, nowhere, report } = stage;
  const tried = new Set<SchemaObject>();
  return createAll(objects, async (object) => {
    report(`rehearsing the schema: object ${tried.add(object).size} of ${objects.length}`);
    const database = scratchOf(object.database) ?? nowhere;
    const moved = { ...object, database, sql: rehearsedSql(object, stage) };
    try {
      await createObject(session, moved);
    } finally {
      if (object.type === 'FUNCTION') await stub(session, moved);
    }
  });
}

/** The remedy for an object that the cluster has refused. It never drops a table. */
export function remedyFor({ type, path, sql }: SchemaObject): readonly string[] {
  const text = textOf(sql);
  const hints = refusedIn(text)
    .filter((hint) => !hint.startsWith('calls'))
    .map((hint) => `It ${hint}.`);
  if (type !== 'TABLE') return [...hints, ...changeOrDrop(type, path)];
  if (/^\).* ENCRYPTION='y'/im.test(text))
    return [`Members have no keyring. ${ON_SOURCE}`, `ALTER TABLE ${path} ENCRYPTION = 'N';`];
  const [, column, rest] =
    /^ {2}((?:`[^`]*`)+) (?:float|double)\S*([^'\n]* AUTO_INCREMENT.*?),?$/m.exec(text) ?? [];
  if (column === undefined) return [...hints, 'Change that part of the table on the source.'];
  return [
    'MySQL no longer accepts a floating-point AUTO_INCREMENT column. If its values are integers, run on the source:',
    `ALTER TABLE ${path} MODIFY ${column} BIGINT${rest};`,
  ];
}
