import { tokenize } from '../../../common/sql/dump-tokens.ts';

/** Words of a column that has a default, or for which SHOW CREATE TABLE never prints one. */
const EXPLAINED =
  /^(?:DEFAULT|NOT|GENERATED|AUTO_INCREMENT|VECTOR|(?:TINY|MEDIUM|LONG)?(?:BLOB|TEXT))$/;

/**
 * After ALTER COLUMN … DROP DEFAULT, a nullable column has no default, so a strict INSERT must give
 * it a value. CREATE TABLE cannot express that, and would add DEFAULT NULL.
 * @param sql the output of SHOW CREATE TABLE
 * @returns the statement that drops those defaults again, in the same encoding, if there are any
 */
export function droppedDefaults(sql: string): string | undefined {
  const tokens = [...tokenize(sql, { hasEscapes: true, hasAnsiQuotes: false })];
  // ALTER TABLE parses expressions again, which can change their non-ASCII strings.
  if (tokens.some(({ text }, at) => tokens[at - 1]?.word.startsWith('_') && /[^ -~]/.test(text)))
    return undefined;
  const end = tokens.findIndex(({ word, depth }) => word === ')' && depth === 0);
  const body = tokens.slice(0, end).filter(({ depth }) => depth === 1);
  const columns = new Set<string>();
  let current = '';
  for (const [at, { text, word }] of body.entries()) {
    if (at === 0 || body[at - 1]?.word === ',') columns.add((current = text));
    if (EXPLAINED.test(word) || !current.startsWith('`')) columns.delete(current);
  }
  const clauses = [...columns].map((name) => `ALTER ${name} DROP DEFAULT`);
  return clauses.length === 0 ? undefined : `ALTER TABLE ${tokens[2]?.text} ${clauses.join(', ')}`;
}
