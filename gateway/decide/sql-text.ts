/** What begins a quoted string or a comment. */
const TOKEN = /['"`#]|--[\s]|\/\*/g;

/** MySQL skips a versioned comment for a later version than its own. */
const VERSIONED = /^\/\*!(\d{5,6})?/;
const LATER_VERSION = 100_000;

/** Built-in functions and variables also work under a quoted name. */
const BUILT_IN =
  /^`(?:get_lock|release_all_locks|last_insert_id|identity|found_rows|(?:row|warning|error)_count)`$/i;
/** Of a name with its quotes. */
const MAX_NAME_LENGTH = 66;

function endOfQuoted(sql: string, start: number, hasEscapes: boolean): number {
  const quote = sql[start] ?? '';
  for (let end = sql.indexOf(quote, start + 1); end >= 0; end = sql.indexOf(quote, end + 1)) {
    let backslashes = 0;
    while (sql[end - 1 - backslashes] === '\\') backslashes += 1;
    if (!hasEscapes || backslashes % 2 === 0) return end + 1;
  }
  return sql.length;
}

function after(sql: string, end: string, from: number): number {
  const index = sql.indexOf(end, from);
  return index < 0 ? sql.length : index + end.length;
}

/**
 * A statement in lower case, without its comments, and with `?` for each quoted string or name.
 * The content of versioned comments is kept. The time is linear in the length.
 * @param hasEscapes false under `NO_BACKSLASH_ESCAPES`
 * @param kept matches the quoted names that are only unquoted
 */
export function keywordsOf(sql: string, hasEscapes: boolean, kept = BUILT_IN): string {
  let result = '';
  let offset = 0;
  for (;;) {
    TOKEN.lastIndex = offset;
    const match = TOKEN.exec(sql);
    result += sql.slice(offset, match?.index);
    if (match === null) return result.replaceAll('*/', ' ').toLowerCase().trim();
    const [token] = match;
    const start = match.index;
    if (`'"\``.includes(token)) {
      offset = endOfQuoted(sql, start, hasEscapes && token !== '`');
      const quoted = offset - start <= MAX_NAME_LENGTH ? sql.slice(start, offset) : '';
      result += kept.test(quoted) ? ` ${quoted.slice(1, -1)} ` : '?';
      continue;
    }
    result += ' ';
    if (token === '/*') {
      const [opening, version = 0] = VERSIONED.exec(sql.slice(start, start + 9)) ?? [];
      const isCode = opening !== undefined && Number(version) < LATER_VERSION;
      offset = isCode ? start + opening.length : after(sql, '*/', start + 2);
    } else offset = after(sql, '\n', start);
  }
}
