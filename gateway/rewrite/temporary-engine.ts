import { DEFAULT_DIALECT, Tokenizer, type Dialect } from '../../common/sql/tokenizer.ts';
import type { AnalyzedProgram } from '../decide/schema/programs.ts';
import type { Statement, StatementKind } from '../decide/statements/statement.ts';

/*
 * A permanent MEMORY table loses acknowledged writes, so the MEMORY engine is disabled on the
 * members. MySQL then also rejects temporary MEMORY tables, so the gateway creates those with
 * InnoDB instead.
 */

/**
 * The engine name that replaces MEMORY. It is an alias of InnoDB, so that the gateway can later
 * recognize its own replacements in the body of a stored program.
 */
const INNODB = Buffer.from('INNOBASE');
const SUBSTITUTED: ReadonlySet<string> = new Set(['innobase']);
const MEMORY: ReadonlySet<string> = new Set(['memory', 'heap']);
const HEAD = ['create', 'temporary', 'table'];
const BEFORE_TABLE: ReadonlySet<string> = new Set(['table', 'exists', '.']);
/**
 * Reserved words that end the table options of a CREATE TABLE. After such a word, `engine = memory`
 * can be a comparison in a query, and must not be rewritten.
 */
const QUERY: ReadonlySet<string> = new Set(['select', 'with', 'table', 'values', 'order']);
const BRANCHES: ReadonlySet<string> = new Set([
  'if',
  'case',
  'while',
  'loop',
  'repeat',
  'leave',
  'return',
]);
const WITHOUT_DDL: ReadonlySet<StatementKind> = new Set(['read', 'write', 'batch']);
/**
 * The size of the largest command that is rewritten. Scanning a larger command would block other
 * sessions for too long.
 */
const MAX_BYTES = 256 * 1024;

export interface Substitution {
  readonly packet: Buffer;
  /** The names of the tables whose engine was replaced. */
  readonly tables: readonly string[];
}

interface EngineName {
  readonly table: string;
  readonly start: number;
  readonly end: number;
}

/**
 * Replaces the MEMORY engine with InnoDB in each `CREATE TEMPORARY TABLE` of a command, including
 * in the body of a stored program. If a statement is left unchanged, MySQL refuses to create its
 * MEMORY table.
 * @param packet COM_QUERY or COM_STMT_PREPARE
 */
export function withTemporaryEngine(
  packet: Buffer,
  { kind, names }: Statement,
  dialect: Dialect,
): Substitution {
  const tables: string[] = [];
  if (WITHOUT_DDL.has(kind) || packet.length > MAX_BYTES) return { packet, tables };
  // Do not replace MEMORY with InnoDB in a command that contains ROLLBACK, because the results
  // could differ. A rollback undoes changes to an InnoDB table, but not to a MEMORY table.
  // A handler could catch the resulting error, though, so such a program is refused when it is used.
  if (
    (names.has('rollback') && !names.has('handler')) ||
    !/memory|heap/i.test(packet.toString('latin1'))
  )
    return { packet, tables };
  const parts: Buffer[] = [];
  let copied = 0;
  for (const { table, start, end } of enginesIn(packet, dialect, MEMORY)) {
    tables.push(table);
    // If the engine name is quoted, keep the quotes: they may be all that separates the name from
    // adjacent words.
    const isWord = /\w/.test(packet.toString('latin1', start, start + 1));
    parts.push(packet.subarray(copied, isWord ? start : start + 1), INNODB);
    copied = isWord ? end : end - 1;
  }
  return { packet: Buffer.concat([...parts, packet.subarray(copied)]), tables };
}

function tablesIn(
  { names, body }: AnalyzedProgram,
  engines: ReadonlySet<string>,
): readonly string[] {
  if (names.isDisjointFrom(engines)) return [];
  const found = enginesIn(Buffer.from(` ${body}`), DEFAULT_DIALECT, engines);
  return Array.from(found, ({ table }) => table);
}

/**
 * Lists the temporary tables in a stored program for which the gateway replaced MEMORY with InnoDB.
 */
export const substitutedIn = (program: AnalyzedProgram): readonly string[] =>
  tablesIn(program, SUBSTITUTED);

/** Whether a stored program has a temporary MEMORY table that MySQL refuses to create. */
export const hasMemoryTable = (program: AnalyzedProgram): boolean =>
  tablesIn(program, MEMORY).length > 0;

/** Whether a stored program always drops or truncates a table before it uses the table's rows. */
export function emptiesFirst({ body }: AnalyzedProgram, table: string): boolean {
  const token = new Tokenizer(Buffer.from(body), DEFAULT_DIALECT);
  let [verb, previous] = ['', ''];
  while (token.next() !== 'end') {
    const word = token.kind === 'string' ? '' : token.name();
    if (['', ';', ':', 'begin'].includes(previous)) verb = word;
    if (BRANCHES.has(verb)) return false;
    if (word === table && verb !== 'create') return verb === 'drop' || verb === 'truncate';
    previous = word || "'";
  }
  return false;
}

/**
 * Finds each CREATE TEMPORARY TABLE whose ENGINE option is one of `engines`, and yields the
 * position of the engine name.
 */
function* enginesIn(
  packet: Buffer,
  dialect: Dialect,
  engines: ReadonlySet<string>,
): Generator<EngineName> {
  const token = new Tokenizer(packet, dialect, 1);
  let matched = 0;
  let depth = 0;
  let previous = '';
  let table = '';
  while (token.next() !== 'end' && !isAmbiguous(packet, token)) {
    const word = token.kind === 'word' || token.kind === 'symbol' ? token.name() : '';
    if (matched < HEAD.length) {
      matched = word === HEAD[matched] ? matched + 1 : 0;
      depth = 0;
    } else if (word === '(') depth += 1;
    else if (word === ')') depth -= 1;
    else if (endsOptions(word, depth)) matched = 0;
    else if (depth === 0 && BEFORE_TABLE.has(previous)) table = token.name();
    else if (depth === 0 && previous === 'engine' && engines.has(token.name()))
      yield { table, start: token.start, end: token.end };
    if (word !== '=') previous = word;
  }
}

const endsOptions = (word: string, depth: number): boolean =>
  word === ';' || (depth === 0 && QUERY.has(word));

/**
 * Whether it is uncertain where a token ends. The end can depend on `sql_mode` or the character
 * set, which an earlier statement of the query may have changed. The text after such a token must
 * not be rewritten, because it could be inside a string literal.
 */
const isAmbiguous = (packet: Buffer, { kind, start, end }: Tokenizer): boolean =>
  kind === 'invalid' || /\\['"]/.test(packet.toString('latin1', start, end));
