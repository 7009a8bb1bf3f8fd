import { BYTE } from '../../sql/spans.ts';
import { DEFAULT_DIALECT, Tokenizer } from '../../sql/tokenizer.ts';
import { InvalidInput } from '../errors.ts';

/*
 * Rejects statements that would break this client library's guarantees, such as a write passed to
 * `read()`. The check looks only at how each statement begins, and leaves syntax errors to MySQL.
 * It can therefore miss a write inside a routine or after WITH. MySQL still rejects such a write in
 * `read()`, whose sessions are read-only.
 */

/**
 * A statement's tokens in upper case. Holds all tokens of a SET statement, but only the first few
 * of other statements.
 */
type Words = readonly string[];

const HEAD_WORDS = 3;

/**
 * Normalizes the current token. A quoted identifier keeps a leading backtick, so that it cannot
 * match a keyword. A literal becomes an empty string.
 */
function wordOf(tokens: Tokenizer): string {
  const { kind } = tokens;
  if (kind === 'identifier') return `\`${tokens.name().toUpperCase()}`;
  return kind === 'word' || kind === 'symbol' ? tokens.name().toUpperCase() : '';
}

/** Reads the tokens of one statement, up to and including its semicolon. */
function readStatement(sql: Buffer, tokens: Tokenizer): Words {
  const words: string[] = [];
  while (tokens.next() !== 'end' && sql[tokens.start] !== BYTE.semicolon) {
    if (tokens.kind === 'hint' || tokens.kind === 'invalid') continue;
    if (words.length < HEAD_WORDS || words[0] === 'SET') words.push(wordOf(tokens));
  }
  return words;
}

const EXCERPT_LENGTH = 60;

/** The beginning of a statement, without strings and comments: they may hold secrets. */
function excerptOf(sql: Buffer, tokens: Tokenizer): string {
  let text = '';
  let end = 0;
  while (text.length <= EXCERPT_LENGTH && tokens.next() !== 'end') {
    if (sql[tokens.start] === BYTE.semicolon) break;
    if (['string', 'hint', 'invalid'].includes(tokens.kind)) continue;
    text += (tokens.start > end ? ' ' : '') + sql.toString('utf8', tokens.start, tokens.end);
    end = tokens.end;
  }
  return text.trim().split(' ', HEAD_WORDS).join(' ').slice(0, EXCERPT_LENGTH);
}

type Pattern = (words: Words) => boolean;

interface Rule {
  readonly pattern: Pattern;
  readonly unless?: Pattern;
  readonly reason: string;
}

function startsWith(...beginnings: readonly string[]): Pattern {
  const byFirst = new Map<string | undefined, readonly Words[]>();
  for (const words of beginnings.map((beginning) => beginning.split(' ')))
    byFirst.set(words[0], [...(byFirst.get(words[0]) ?? []), words]);
  return (words) =>
    byFirst.get(words[0])?.some((wanted) => wanted.every((word, at) => words[at] === word)) ??
    false;
}

const SESSION_VARIABLES = [
  'autocommit',
  'completion_type',
  'transaction_read_only',
  'session_track_gtids',
  'sql_log_bin',
  'gtid_next',
  'character_set_client',
].flatMap((name) => [name.toUpperCase(), `\`${name.toUpperCase()}`]);

const hasPair = (words: Words, firsts: Words, seconds: Words): boolean =>
  words.some((word, at) => firsts.includes(word) && seconds.includes(words[at + 1] ?? ''));

const setsTransaction = startsWith(
  'SET TRANSACTION',
  'SET SESSION TRANSACTION',
  'SET LOCAL TRANSACTION',
);
const SET_CHARSET = ['SET NAMES', 'SET CHARSET', 'SET CHARACTER SET'];
const setsCharset = startsWith(...SET_CHARSET);
const keepsCharset = startsWith(...SET_CHARSET.map((beginning) => `${beginning} UTF8MB4`));

function changesSession(words: Words): boolean {
  if (words[0] !== 'SET') return words[0] === 'USE';
  if (setsTransaction(words)) return hasPair(words, ['READ'], ['WRITE', 'ONLY']);
  if (setsCharset(words) && !keepsCharset(words)) return true;
  return hasPair(words, SESSION_VARIABLES, ['=', ':=']);
}

const ALWAYS: readonly Rule[] = [
  {
    pattern: startsWith('BEGIN', 'START', 'COMMIT', 'ROLLBACK', 'XA', 'LOCK', 'UNLOCK'),
    unless: startsWith('ROLLBACK TO', 'ROLLBACK WORK TO'),
    reason: 'the client begins and ends transactions itself. Use transaction()',
  },
  {
    pattern: startsWith(
      'CREATE',
      'DROP',
      'ALTER',
      'RENAME',
      'TRUNCATE',
      'GRANT',
      'REVOKE',
      'ANALYZE',
      'OPTIMIZE',
      'REPAIR',
      'FLUSH',
      'RESET',
      'PURGE',
      'INSTALL',
      'UNINSTALL',
      'STOP',
      'CHANGE',
      'IMPORT',
      'SET PASSWORD',
      'SET DEFAULT ROLE',
      'SET GLOBAL',
      'SET PERSIST',
      'SET PERSIST_ONLY',
    ),
    unless: startsWith('CREATE TEMPORARY', 'DROP TEMPORARY'),
    reason: 'it cannot be rolled back, so a retry would run it twice. Use migrate()',
  },
  {
    pattern: startsWith('PREPARE', 'EXECUTE'),
    reason: 'the client cannot check what it runs. Send the statement itself, with placeholders',
  },
  {
    pattern: changesSession,
    reason: 'it changes a session setting that the client depends on. Remove it',
  },
];

export const NOT_A_READ = 'it would write without an idempotency key. Use write() or transaction()';

const IN_READS: readonly Rule[] = [
  { pattern: startsWith('INSERT', 'UPDATE', 'DELETE', 'REPLACE', 'LOAD'), reason: NOT_A_READ },
  ...ALWAYS,
];

const IN_WRITES: readonly Rule[] = [
  ...ALWAYS,
  { pattern: startsWith('CHECK', 'CACHE'), reason: 'it commits implicitly. Use read()' },
];

/**
 * Statements are checked for several MySQL versions, because the server's version determines which
 * versioned comments run, and is unknown here. Version 999999 runs every versioned comment.
 */
const DIALECTS = [999_999, DEFAULT_DIALECT.version, 80_499].map((version) => ({
  ...DEFAULT_DIALECT,
  version,
}));

/**
 * Checks that the client method `method` may run every statement in `sql`.
 * @throws InvalidInput for a statement that is not allowed
 */
export function checkStatements(sql: string, method: 'read' | 'write' | 'query'): void {
  const rules = method === 'read' ? IN_READS : IN_WRITES;
  const bytes = Buffer.from(sql);
  for (const dialect of DIALECTS) {
    const tokens = new Tokenizer(bytes, dialect);
    for (let start = 0; start < bytes.length; start = tokens.end) {
      const words = readStatement(bytes, tokens);
      const broken = rules.find(({ pattern, unless }) => pattern(words) && !unless?.(words));
      if (broken === undefined) continue;
      const excerpt = excerptOf(bytes, new Tokenizer(bytes, dialect, start));
      throw new InvalidInput(`${method}() cannot run "${excerpt}": ${broken.reason}`);
    }
    if (!tokens.dependsOnVersion) return;
  }
}
