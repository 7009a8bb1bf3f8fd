import { closeSync, fstatSync, openSync } from 'node:fs';
import { buffered, eventAt } from '../../common/binlog/file-events.ts';
import { EVENT, MAGIC } from '../../common/binlog/format.ts';
import { splitQuery } from '../../common/binlog/query-event.ts';
import { nearest } from '../../common/config/suggest.ts';
import { Problem } from '../../common/errors/problem.ts';
import { storedName } from '../../common/mysql/stored-names.ts';
import { printable } from '../../common/terminal/printable.ts';
import type { TableNames } from '../backup/full/table-names.ts';
import type { ExportRequest } from './request.ts';

/*
 * Proves without a replay that a name did not exist at the recovery point: the full backup lacks it,
 * and no later statement contains it. Whatever this cannot prove is left to the dump.
 */

export const notFound = (what: string, similar?: string): Problem =>
  new Problem(
    `The ${printable(what)} did not exist at that point.${similar ? ` Did you mean ${printable(similar)}?` : ''} Check its name, and find its DROP ` +
      'statement with npx holdfast backup changes.',
    { code: 'BACKUP_NOT_FOUND' },
  );

/** Other names are spelled differently in some character sets or quotes. */
const PLAIN = /^[\w-]+$/;
const MAX_STATEMENT_BYTES = 60_000;
/** Only for suggestions, so it may miss names. */
const CREATED = /^CREATE (TABLE|DATABASE) (?:IF NOT EXISTS )?(?:`?[\w-]+`?\.)?`?([\w-]+)/i;

/** Yields the statements in a complete binlog, and undefined for one that is too long to read. */
function* statementsIn(path: string): Generator<string | undefined> {
  const file = openSync(path, 'r');
  try {
    const [{ size }, read] = [fstatSync(file), buffered(file)];
    for (let at = MAGIC; at < size;) {
      const { type, length, body } = eventAt(read, at);
      at += length;
      // MySQL does not compress a transaction that has a statement other than BEGIN.
      if (type !== EVENT.query) continue;
      const isWhole = length <= MAX_STATEMENT_BYTES;
      yield isWhole ? splitQuery(body(length)).sql.toString('latin1') : undefined;
    }
  } finally {
    closeSync(file);
  }
}

/**
 * @param names those of the full backup
 * @param binlogs the paths of the binlogs from that backup to the recovery point
 * @throws Problem if the requested database or table cannot have existed
 */
export function refuseAbsentName(
  request: Pick<ExportRequest, 'database' | 'table'>,
  { databases, isLowerCase }: TableNames,
  binlogs: readonly string[],
): void {
  const check = (kind: string, given: string, shown: string, known: readonly string[]): void => {
    const name = storedName(given, isLowerCase);
    if (known.includes(name) || !PLAIN.test(name)) return;
    // A digit may precede it, as the end of a version comment's number.
    const mention = new RegExp(`(?<![A-Za-z_])${name}(?!\\w)`, isLowerCase ? 'i' : '');
    const candidates = new Set(known);
    for (const statement of binlogs.values().flatMap(statementsIn)) {
      if (statement === undefined || mention.test(statement)) return;
      const [, type, created = ''] = CREATED.exec(statement) ?? [];
      if (type?.toLowerCase() === kind) candidates.add(created);
    }
    throw notFound(`${kind} ${shown}`, nearest(name, [...candidates]));
  };
  const { database, table } = request;
  const tables = new Map(databases);
  check('database', database, database, [...tables.keys()]);
  if (table === undefined) return;
  check(
    'table',
    table,
    `${database}.${table}`,
    tables.get(storedName(database, isLowerCase)) ?? [],
  );
}
