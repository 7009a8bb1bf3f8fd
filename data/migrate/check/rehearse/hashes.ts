import { hashCalls, NUMERIC_TYPE } from '../../../../common/sql/hash-calls.ts';
import { literals } from '../../../../common/sql/quote.ts';
import type { Schema } from '../subject.ts';
import { nameOf, tokensOf } from './relocate.ts';

const OF_NUMBER = /\b(?:MD5|SHA1?) \( (?:[-\d. ]+|(?:RAND|UNIX_TIMESTAMP|UUID_SHORT) \( \) )\)/;

/**
 * Whether a statement passes a number to MD5() or SHA1(). MySQL 9.7 prepares such a statement, and
 * rejects only its execution.
 * @param sample the statement as latin1, one character per byte
 */
export async function hashesNumber(
  { source, databases }: Schema,
  sample: string,
): Promise<'yes' | 'maybe' | 'no'> {
  const calls = hashCalls(Buffer.from(sample, 'latin1')).filter(
    ({ argument }) => argument !== 'text',
  );
  if (calls.length === 0) return 'no';
  const tokens = tokensOf(sample);
  if (OF_NUMBER.test(tokens.map(({ word }) => word || '?').join(' '))) return 'yes';
  const names = tokens.filter(({ text }) => !/^['"\d]/.test(text)).map(nameOf);
  const columns = await source.query<Record<'name' | 'type', string>>(
    `SELECT LOWER(COLUMN_NAME) AS name, DATA_TYPE AS type FROM information_schema.COLUMNS
      WHERE TABLE_SCHEMA IN ${literals(databases)} AND TABLE_NAME IN ${literals(names)}`,
  );
  const results = calls.map(({ argument }) => {
    const named = columns.filter(
      ({ name }) => typeof argument === 'object' && name === argument.named,
    );
    const isNumeric = new Set(named.map(({ type }) => NUMERIC_TYPE.test(type)));
    return isNumeric.size === 1 ? isNumeric.has(true) : undefined;
  });
  if (results.includes(true)) return 'yes';
  return results.includes(undefined) ? 'maybe' : 'no';
}
