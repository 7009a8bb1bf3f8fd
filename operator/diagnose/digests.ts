import { DATABASE, FOLLOW_DATABASE, OPERATOR_DATABASE } from '../../common/names.ts';
import type { AdminSession } from '../mysql/session.ts';

/* Reads a member's statement digests, and tells the applications' from holdfast's own. */

const DEADLINE_MS = 5000;

/** The statistics of all statements that differ only in their values. */
export interface StatementCost {
  /** The sessions' default database. */
  readonly database: string | null;
  /** MySQL's hash of the statement. Null for the sum of those that a full digest table left out. */
  readonly digest: string | null;
  /** The statement, with `?` for each value. Null if `digest` is. */
  readonly statement: string | null;
  readonly calls: number;
  readonly totalSeconds: number;
  readonly maxSeconds: number;
  readonly rowsExamined: number;
}

/** A row of one member's digest table. */
export interface Digest extends StatementCost {
  /** Changes when MySQL starts to count again, after a restart or a TRUNCATE. */
  readonly firstSeen: string;
}

const READ = `SELECT SCHEMA_NAME AS \`database\`, DIGEST AS digest, DIGEST_TEXT AS statement,
  COUNT_STAR * 1e0 AS calls, SUM_TIMER_WAIT / 1e12 AS totalSeconds, MAX_TIMER_WAIT / 1e12 AS maxSeconds,
  SUM_ROWS_EXAMINED * 1e0 AS rowsExamined, FIRST_SEEN AS firstSeen
  FROM performance_schema.events_statements_summary_by_digest WHERE COUNT_STAR > 0`;

/**
 * @param seconds reads only the digests of statements that have ended within this time
 * @throws DeadlineError if the query times out, or SessionError if it fails
 */
export async function readDigests(
  session: AdminSession,
  seconds = Infinity,
): Promise<readonly Digest[]> {
  const recent = ` AND LAST_SEEN >= NOW() - INTERVAL ${Math.ceil(seconds)} SECOND`;
  const rows = await session.query(READ + (seconds === Infinity ? '' : recent), DEADLINE_MS);
  return rows as unknown as readonly Digest[];
}

const OWN_DATABASES = [DATABASE, OPERATOR_DATABASE, FOLLOW_DATABASE];
const SYSTEM_DATABASES = ['information_schema', 'performance_schema', 'mysql', 'sys'];
const NAMES_INTERNAL_OBJECT = new RegExp(
  `\`(?:${[...OWN_DATABASES, ...SYSTEM_DATABASES].join('|')})\` \\.`,
  'i',
);
/** The kinds of statements that the gateway adds to a client's session. */
const SESSION_CONTROL =
  /^(?:SET|USE|DO|BEGIN|START|SAVEPOINT|ROLLBACK (?:TO|AND)|RELEASE|SHOW|SIGNAL|SELECT \? LIMIT)\b/;
/** A SELECT of variables, without a table. */
const READS_VARIABLES = /^SELECT (?!.* FROM [^(]).*@/;
const NAMES_QUALIFIED_OBJECT = /\b(?:FROM|JOIN|INTO|UPDATE|TABLE|EXISTS|ON|CALL) `[^`]+` \. /;

/**
 * Whether a digest is an application's work. MySQL records no account with a digest, so this goes
 * by the database and the text. holdfast's sessions use no database, or one of holdfast's.
 */
export function isApplicationWork({ database, statement }: StatementCost): boolean {
  if (statement === null) return true;
  const text = statement.replace(/^(?:PREPARE|EXECUTE) /, '');
  if ([NAMES_INTERNAL_OBJECT, SESSION_CONTROL, READS_VARIABLES].some((kind) => kind.test(text)))
    return false;
  if (database === OPERATOR_DATABASE) return false;
  const isOwnDatabase = database === null || OWN_DATABASES.includes(database);
  return !isOwnDatabase || NAMES_QUALIFIED_OBJECT.test(text);
}
