import { leavesState } from './programs.ts';
import { keywordsOf } from './sql-text.ts';

/**
 * - `read` and `write` commit nothing inside a transaction. `batch` is several of them.
 * - `set` changes only the session.
 * - `ddl` commits once, and responds with a plain OK.
 * - `other` may do anything.
 */
export type StatementKind =
  | 'read'
  | 'write'
  | 'batch'
  | 'begin'
  | 'commit'
  | 'rollback'
  | 'set'
  | 'ddl'
  | 'other';

/** What the gateway knows of a statement before it runs. */
export interface Statement {
  readonly kind: StatementKind;
  /** What it leaves in the session that cannot be restored on another member. */
  readonly pin?: string;
  /** The user variable to which it only assigns a literal. */
  readonly literalVariable?: string;
  /** Its assignment of collations, which session tracking does not report, as SQL for `SET`. */
  readonly collation?: string;
  /** Which results of earlier statements it reads. */
  readonly uses: readonly Use[];
  /** It may change an existing row instead of inserting one. */
  readonly isUpsert?: boolean;
  readonly calculatesFoundRows?: boolean;
  /** It is a `read` other than a query, so it may leave `FOUND_ROWS()` unchanged. */
  readonly keepsFoundRows?: boolean;
  /** It sets, releases or rolls back to a savepoint. */
  readonly isSavepoint?: boolean;
  /** It reads the warnings without clearing them. */
  readonly isDiagnostic?: boolean;
  /** It calls `LAST_INSERT_ID()` with an argument. */
  readonly setsLastInsertId?: boolean;
}

export type Use = 'rowCount' | 'warnings' | 'foundRows' | 'lastInsertId' | 'allLocks';

const KINDS: readonly (readonly [StatementKind, RegExp])[] = [
  ['write', /^(?:insert|update|delete|replace)\b|^with\b[^]*(?<!\bfor\s+)\b(?:update|delete)\b/],
  ['read', /^[\s(]*(?:select|with|show|table|values|do|desc|describe|savepoint|release)\b/],
  ['read', /^explain\b(?!\s+analyze)|^rollback\s+(?:work\s+)?to\b/],
  ['begin', /^(?:begin(?:\s+work)?$|start\s+transaction\b)/],
  ['commit', /^commit(?:\s+work)?$/],
  ['rollback', /^rollback(?:\s+work)?$/],
  ['set', /^use\b|^set\b(?!\s*(?:password|default|role|resource)\b)/],
  [
    'ddl',
    /^(?:create|alter|drop|rename|truncate)\b(?!\s+(?:temporary|prepare)\b|\s+user\b[^]*\brandom\b)/,
  ],
];

const USER_VARIABLE = /(?<!@)@(?!@)/;

/** In these, `@` is part of an account name. */
const ACCOUNT_STATEMENT = /^(?:grant|revoke|show|set\s+(?:password|default))\b/;

const PINS: readonly (readonly [string, RegExp])[] = [
  ['a named lock', /\bget_lock\s*\(/],
  ['a temporary table', /^create\s+temporary\b/],
  ['a stored procedure', /^call\b/],
  ['PREPARE', /^prepare\b/],
  ['XA', /^xa\b/],
  ['HANDLER', /^handler\b/],
  ['a role or resource group', /^set\s+(?:role|resource)\b/],
  ['a lock on the instance', /^lock\s+instance\b|^flush\b[^]*\b(?:lock|export)$/],
  ['a variable for the next transaction', /^set\b[^]*@@\s*transaction_/],
  // Session tracking cannot tell what such a function has changed from what the SET has.
  [
    'a function called by SET',
    /^set\b[^]*(?:\?|\b(?!(?:concat|concat_ws|replace|if|select|cast|convert)\b)\w+)\s*\(/,
  ],
];

const USES: readonly (readonly [Use, RegExp])[] = [
  ['rowCount', /\brow_count\s*\(|^get\b[^]*\brow_count\b/],
  [
    'warnings',
    /^show[\s(*)]+(?:count[\s(*)]+)?(?:warnings|errors)\b|@@[\w.]*\s?(?:warning|error)_count\b|^get\b/,
  ],
  ['foundRows', /\bfound_rows\s*\(/],
  ['lastInsertId', /\blast_insert_id\b|@@(?:\w+\.)?\s?identity\b/],
  ['allLocks', /\brelease_all_locks\s*\(/],
];

/** Most statements contain nothing that {@link PINS} and {@link USES} look for. */
const NOTABLE = /@|_count|_rows|_lock|last_insert_id/;

const LITERAL_ASSIGNMENT =
  /^\s*set\s+@(\w{1,64})\s*:?=\s*(?:-?[\d.]{1,80}|null|'[ -&(-[\]-~]{0,1000}')[\s;]*$/i;
const QUERY = /^[\s(]*(?:select|with|table|values)\b/;
const DIAGNOSTIC = /^show[\s(*)]+(?:count[\s(*)]+)?(?:warnings|errors)\b|^get\b/;

const UNREPORTED_COLLATION =
  /(?:^set|,)\s*(?:names\b[^,]*\bcollate|char(?:acter)?\s+set|charset)\b/;
const ANY_COLLATION = /\b(?:names|char(?:acter)?\s+set|charset)\b|\bcharacter_set_|\bcollation_/g;
const QUOTED_WORD = /^.\w+.$/;

/** What `SET CHARACTER SET` does in addition to what it reports. */
export const SCHEMA_COLLATION = 'collation_connection = @@collation_database';

/** The body of a stored program is not run by the statement that defines it. */
const DEFINITION = /^(?:create|alter)\b[^(]*?\b(?:procedure|function|trigger|event)\b/;

/** @param keywords of a single SET */
function collationOf(keywords: string, withNames: string): Pick<Statement, 'collation' | 'pin'> {
  if (keywords.match(ANY_COLLATION)?.length !== 1) return { pin: 'its collation' };
  if (!/\bnames\b/.test(keywords)) return { collation: SCHEMA_COLLATION };
  const [, names, name] = /\bnames\s+(\w+)\s+collate\s+(\w+)/.exec(withNames) ?? [];
  if (name === undefined) return { pin: 'its collation' };
  return { collation: `NAMES ${names} COLLATE ${name}` };
}

const kindOf = (keywords: string): StatementKind =>
  KINDS.find(([, pattern]) => pattern.test(keywords))?.[0] ?? 'other';

const pinOf = (keywords: string): string | undefined =>
  PINS.find(([, pattern]) => pattern.test(keywords))?.[0];

/** Reading a user variable counts too, unless the gateway restores it: a trigger may have set it. */
const hasUserVariable = (keywords: string, isKnown: (name: string) => boolean): boolean =>
  USER_VARIABLE.test(keywords) &&
  (/:=|\binto\s*@|(?:^|;\s*)(?:set|get)\b/.test(keywords) ||
    [...keywords.matchAll(/(?<!@)@(?!@)([\w$.]*)/g)].some(([, name = '']) => !isKnown(name)));

export interface Context {
  /** False under `NO_BACKSLASH_ESCAPES`. */
  readonly hasEscapes: boolean;
  /** Whether a user variable, in lower case, was assigned a literal. */
  readonly isKnown: (name: string) => boolean;
}

/** Classifies the text of a query, which may have several statements. */
export function describe(sql: string, { hasEscapes, isKnown }: Context): Statement {
  const keywords = keywordsOf(sql, hasEscapes);
  const parts = keywords.includes(';')
    ? keywords
        .split(';')
        .map((part) => part.trim())
        .filter((part) => part !== '')
    : [keywords];
  const [first = ''] = parts;
  const kinds = parts.map(kindOf);
  const isBatch = kinds.every((one) => one === 'read' || one === 'write');
  const kind = parts.length === 1 ? kindOf(first) : isBatch ? 'batch' : 'other';
  if (kind === 'read' && first.startsWith('select') && !NOTABLE.test(first))
    return { kind, uses: [] };
  if (DEFINITION.test(first) && parts.length === 1) {
    // It may run the program and drop it again before a failover.
    const hasHiddenState = !/\bprocedure\b|\bevent\b/.test(first) && leavesState(sql);
    return { kind, uses: [], ...(hasHiddenState && { pin: 'a stored program' }) };
  }

  const literalVariable = LITERAL_ASSIGNMENT.exec(sql)?.[1]?.toLowerCase();
  if (literalVariable !== undefined) return { kind, literalVariable, uses: [] };
  const namesAccounts =
    (kind === 'ddl' || (parts.length === 1 && ACCOUNT_STATEMENT.test(first))) &&
    !keywords.includes(':=');
  const pin =
    !namesAccounts && hasUserVariable(keywords, isKnown)
      ? 'a user variable'
      : parts.map(pinOf).find((one) => one !== undefined);
  const setsCollation = kind === 'set' && UNREPORTED_COLLATION.test(first);
  // In a later statement, these refer to the same query, which the gateway does not interrupt.
  const uses = USES.filter(([use, pattern]) =>
    pattern.test(use === 'rowCount' || use === 'warnings' ? first : keywords),
  ).map(([use]) => use);
  return {
    kind,
    uses,
    ...(setsCollation && collationOf(first, keywordsOf(sql, hasEscapes, QUOTED_WORD))),
    ...(pin !== undefined && { pin }),
    isUpsert: /^replace\b|\bon\s+duplicate\b/.test(first),
    setsLastInsertId: /\blast_insert_id\s*\(\s*[^\s)]/.test(keywords),
    calculatesFoundRows: kind === 'read' && keywords.includes('sql_calc_found_rows'),
    keepsFoundRows: kind === 'read' && !QUERY.test(first),
    isSavepoint: kind === 'read' && /^(?:savepoint|release|rollback)\b/.test(first),
    isDiagnostic: parts.length === 1 && DIAGNOSTIC.test(first),
  };
}
