import { refusedIn } from '../../../../common/sql/incompatible.ts';
import { textOf } from '../../../../common/sql/latin1.ts';
import { literal, quoted } from '../../../../common/sql/quote.ts';
import { ignoreRejected } from '../../errors.ts';
import { MigrationSession } from '../../session.ts';
import { type Finding, found, incompatible, note, warning } from '../finding.ts';
import { databasesOn } from '../schema.ts';
import type { Subject } from '../subject.ts';
import { bullets, type Digest, excerptOf, FORGET_DIGESTS, isQuery } from './digests.ts';
import { hashesNumber } from './hashes.ts';
import type { Stage } from './objects.ts';
import { databasesIn, nameOf, relocated, tokensOf } from './relocate.ts';

const ER_PARSE_ERROR = 1064;
/** The syntax is valid, but MySQL cannot prepare this kind of statement. */
const ER_UNSUPPORTED_PS = 1295;
const DENIED = new Set([1044, 1045, 1142, 1143, 1227, 1345, 1370]);
/** An unknown column or table, or another number of columns. */
const OUTDATED = new Set([1054, 1136, 1146]);
/** Also an unknown routine, or an invalid view. */
const UNRESOLVED = new Set([...OUTDATED, 1305, 1356]);

const UNCHECKED = {
  truncated: "longer than the source's performance_schema_max_sql_text_length",
  denied: "beyond the privileges of the migration's accounts",
  invalid: 'invalid on the source too, as with a temporary or dropped table',
  unresolved: 'using objects that were not rehearsed',
};
type Result =
  | 'valid'
  | keyof typeof UNCHECKED
  | { readonly failure: string; readonly isUnconfirmed?: boolean };

interface Trial extends Stage {
  readonly subject: Subject;
  /** A session on the source. */
  readonly control: MigrationSession;
  readonly mode: string;
  /** The source's databases that the cluster will not have. */
  readonly leftBehind: readonly string[];
  /** Whether the scratch databases have all of the source's current objects. */
  readonly isComplete: () => Promise<boolean>;
}

async function tryHashes(sample: string, subject: Subject): Promise<Result> {
  // The functions are built into MySQL 8, and a 9.7 source has had the same limit.
  const isAlike = subject.here['version']?.startsWith('8.') === true || subject.version >= 90_700;
  const result = isAlike ? 'no' : await hashesNumber(subject, sample);
  if (result === 'no') return 'valid';
  const failure = 'error 1123 for the hash of a number. Put CONCAT() around the argument';
  return { failure, isUnconfirmed: result === 'maybe' };
}

async function tryStatement({ database, sample }: Digest, trial: Trial): Promise<Result> {
  if (sample === undefined) return 'truncated';
  const { session, control, scratchOf, mode } = trial;
  // A session cannot return to having no default database.
  const neutral = 'information_schema';
  await session.query(`USE ${quoted(scratchOf(database ?? '') ?? neutral)}`);
  const error = await session.tryPrepare(relocated(sample, scratchOf, mode));
  if (error === undefined || error.errno === ER_UNSUPPORTED_PS)
    return tryHashes(sample, trial.subject);

  const isUsable = await control.query(`USE ${quoted(database ?? neutral)}`).catch(ignoreRejected);
  if (isUsable === undefined) return 'denied';
  const { errno = ER_UNSUPPORTED_PS } = (await control.tryPrepare(sample)) ?? {};
  if (errno !== ER_UNSUPPORTED_PS && !DENIED.has(errno)) return 'invalid';
  const other = [database ?? '', ...databasesIn(tokensOf(sample, mode)).map(nameOf)].find((name) =>
    trial.leftBehind.includes(name),
  );
  if (other !== undefined) return { failure: `uses the database ${other}, which is not migrated` };
  // MySQL checks privileges after the syntax, but before it resolves names.
  const isUnconfirmed = DENIED.has(errno) && error.errno !== ER_PARSE_ERROR;
  if (DENIED.has(error.errno) || (isUnconfirmed && OUTDATED.has(error.errno))) return 'denied';
  // The scratch databases do not have the names that SHOW TABLES FROM shop expects.
  if (error.code === 'ER_BAD_DB_ERROR') return 'unresolved';
  if (UNRESOLVED.has(error.errno) && !(await trial.isComplete())) return 'unresolved';
  const hints = error.errno === ER_PARSE_ERROR ? refusedIn(textOf(sample)) : [];
  return {
    failure: [`error ${error.errno}`, error.code, ...hints].filter(Boolean).join(', '),
    isUnconfirmed,
  };
}

/**
 * Prepares the samples in the scratch databases, without executing them. One that fails is reported
 * only if the source accepts it.
 */
export async function rehearseStatements(
  digests: readonly Digest[],
  subject: Subject,
  stage: Stage & Pick<Trial, 'isComplete'>,
): Promise<readonly Finding[]> {
  const { source, there, signal } = subject;
  const queries = digests.filter(isQuery);
  if (queries.length === 0) return [];
  using control = await MigrationSession.open(source.server, signal);
  const mode = there['sql_mode'] ?? '';
  for (const session of [control, stage.session])
    await session.query(`SET sql_mode = ${literal(mode)}, lock_wait_timeout = 5`);
  const present = await databasesOn(stage.session);
  const leftBehind = (await databasesOn(source)).filter(
    (name) => !present.includes(name) && stage.scratchOf(name) === undefined,
  );
  const results: Result[] = [];
  const failures: string[] = [];
  const doubts: string[] = [];
  for (const digest of queries) {
    stage.report(`preparing statement ${results.length + 1} of ${queries.length}`);
    const result = await tryStatement(digest, { ...stage, subject, control, mode, leftBehind });
    if (typeof result === 'object')
      (result.isUnconfirmed ? doubts : failures).push(`${excerptOf(digest)} (${result.failure})`);
    results.push(result);
  }
  const count = (kind: string): number => results.filter((one) => one === kind).length;
  return found(
    failures.length > 0 &&
      incompatible(
        'These statements have run on the source, and would fail on the cluster:',
        bullets(failures),
        FORGET_DIGESTS,
      ),
    doubts.length > 0 &&
      warning(
        'These statements have run on the source, and may fail on the cluster:',
        bullets(doubts),
        FORGET_DIGESTS,
      ),
    note(
      `Kinds of statements that the source has recorded: ${queries.length}. The cluster accepts ${count('valid')}.`,
      Object.entries(UNCHECKED)
        .filter(([kind]) => count(kind) > 0)
        .map(([kind, reason]) => `Not checked: ${count(kind)} ${reason}.`),
    ),
  );
}
