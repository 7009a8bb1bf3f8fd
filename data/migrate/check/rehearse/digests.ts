import { quoted } from '../../../../common/sql/quote.ts';
import { ignoreRejected } from '../../errors.ts';
import { type Finding, found, note, warning } from '../finding.ts';
import { DIGESTS, digestGrant } from '../grants.ts';
import { ON_SOURCE } from '../remedies.ts';
import type { Subject } from '../subject.ts';

/** A kind of statement that has succeeded on the source. */
export interface Digest {
  /** The session's default database. */
  readonly database: string | null;
  /** The statement with `?` for each value. Only this form may be printed. */
  readonly text: string;
  /** One execution with its values, as latin1. Undefined if the source has truncated it. */
  readonly sample: string | undefined;
}

export const FORGET_DIGESTS = [
  'When no application sends them anymore, reset the statement statistics on the source, and check again after its usual workload:',
  `TRUNCATE performance_schema.${DIGESTS};`,
];
const EXECUTED = /^EXECUTE (?=[A-Z(])/;
const MAX_LISTED = 20;
const MAX_LENGTH = 200;
const UNCHECKED = "The application's statements were not checked";

export const excerptOf = ({ text }: Digest): string =>
  text.length > MAX_LENGTH ? `${text.slice(0, MAX_LENGTH)}…` : text.replace(/[\s;]+$/, '');

export const bullets = (items: readonly string[]): readonly string[] => [
  ...items.slice(0, MAX_LISTED).map((item) => `- ${item}`),
  ...(items.length > MAX_LISTED ? [`- and ${items.length - MAX_LISTED} more`] : []),
];

/** Reads the digests that involve the databases, most frequent first, and says what they omit. */
export async function readDigests({ source, databases, there }: Subject): Promise<{
  readonly digests: readonly Digest[];
  readonly gaps: readonly Finding[];
}> {
  if (there['performance_schema'] !== 'ON')
    return {
      digests: [],
      gaps: [note(`${UNCHECKED}, because the source's Performance Schema is off.`)],
    };
  const rows = await source
    .query<Record<'db' | 'text' | 'hex', string | null>>(
      `SELECT SCHEMA_NAME AS db, DIGEST_TEXT AS text, HEX(QUERY_SAMPLE_TEXT) AS hex
        FROM performance_schema.${DIGESTS} WHERE COUNT_STAR > SUM_ERRORS ORDER BY COUNT_STAR DESC`,
    )
    .catch(ignoreRejected);
  if (rows === undefined) {
    const problem = `${UNCHECKED}, because the source's account cannot read their digests.`;
    return { digests: [], gaps: [warning(problem, ON_SOURCE, await digestGrant(source))] };
  }
  // The cut can be up to one character before the limit.
  const limit = Number(there['performance_schema_max_sql_text_length']) - 4;
  const digests = rows.flatMap(({ db, text, hex }) => {
    const isInvolved = databases.some((name) => name === db || text?.includes(`${quoted(name)} .`));
    // The check itself sends SHOW CREATE. MySQL 9.7 records a prepared statement both with the prefix
    // PREPARE and with EXECUTE.
    if (!text || !isInvolved || /^(?:SHOW CREATE|PREPARE [A-Z(])/.test(text)) return [];
    const sample = Buffer.from(hex ?? '', 'hex').toString('latin1');
    const isWhole = sample !== '' && sample.length < limit && !sample.endsWith('...');
    return { database: db, text: text.replace(EXECUTED, ''), sample: isWhole ? sample : undefined };
  });
  const [executions] = await source.query("SHOW GLOBAL STATUS LIKE 'Com_stmt_execute'");
  return {
    digests,
    gaps: found(
      !digests.some(isQuery) &&
        note(`${UNCHECKED}, because the source has recorded none for these databases.`),
      Number(executions?.['Value']) > 0 &&
        !rows.some(({ text }) => EXECUTED.test(text ?? '')) &&
        note(
          'Server-side prepared statements were not checked, because the source has no digests of them.',
        ),
      rows.some(({ text }) => text === null) &&
        note(
          'Some statements were not checked, because the source has reached its performance_schema_digests_size.',
        ),
    ),
  };
}

/** Whether a statement can be expected to run again, unlike DDL. */
export const isQuery = ({ text }: Digest): boolean =>
  /^(?:\(|(?:SELECT|WITH|TABLE|VALUES|INSERT|REPLACE|UPDATE|DELETE|CALL|DO|SET|SHOW|LOCK|FLUSH|CREATE TEMPORARY) )/.test(
    text,
  );
