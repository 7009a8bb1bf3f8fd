import { bytesOf } from '../../../../common/sql/latin1.ts';
import { literals } from '../../../../common/sql/quote.ts';
import type { SchemaObject } from '../../copy/objects.ts';
import { type Finding, found, incompatible, note, warning } from '../finding.ts';
import { changeOrDrop } from '../remedies.ts';
import type { Subject } from '../subject.ts';
import { bullets, type Digest, excerptOf, FORGET_DIGESTS } from './digests.ts';
import { nameOf, tokensOf } from './relocate.ts';

/* Finds the documented differences from stock MySQL that show only when a statement is executed. */

interface Limit {
  /** Matches the form that {@link outline} returns. */
  readonly pattern: RegExp;
  readonly only?: 'programs' | 'digests';
  /** A further condition on the words of the match. */
  readonly when?: (words: readonly string[]) => boolean;
  readonly problem: string;
  /** Default: incompatible. */
  readonly severity?: typeof warning;
}

const wordOf = (name: string): string => name.toUpperCase().replaceAll(/[\s;]/g, '_');

/** A statement's words and names in upper case, each between spaces, with `?` for a string. */
const outline = (sql: string, mode?: string): string =>
  ` ${tokensOf(sql, mode)
    .map((token) =>
      /^['"]/.test(token.text) ? '?' : token.word === ';' ? ';' : wordOf(nameOf(token)),
    )
    .join(' ')} `;

const engine = (statement: string, more = ''): RegExp =>
  new RegExp(
    ` ${statement} TABLE (?:(?! SELECT )[^;])* ENGINE (?:= )?(?:MYISAM|MRG_MYISAM|MERGE|CSV|ARCHIVE|BLACKHOLE|FEDERATED${more}) `,
    'g',
  );
const ONLY_INNODB = 'Engines other than InnoDB get error 3161, so remove the ENGINE clause';

const LIMITS: readonly Limit[] = [
  {
    pattern: engine('(?:CREATE|TEMPORARY|ALTER)', '|MEMORY|HEAP'),
    only: 'programs',
    problem: ONLY_INNODB,
  },
  // The gateway converts the temporary MEMORY tables of a client.
  { pattern: engine('TEMPORARY'), only: 'digests', problem: ONLY_INNODB },
  {
    pattern: engine('(?:CREATE|ALTER)', '|MEMORY|HEAP'),
    only: 'digests',
    problem: ONLY_INNODB,
    severity: warning,
  },
  {
    pattern: / INTO (?:OUT|DUMP)FILE \?| LOAD_FILE \(|(?<! LOCAL) INFILE \?/g,
    problem: "Statements cannot use the server's files, so use the client's",
  },
  {
    pattern: /^ XA (?:START|BEGIN) /g,
    problem: 'An XA transaction stops a migration',
    severity: warning,
  },
  {
    pattern: /^ GET (?:CURRENT )?DIAGNOSTICS CONDITION /g,
    problem: 'GET DIAGNOSTICS CONDITION can get error 1235 from the gateway, so use SHOW WARNINGS',
    severity: warning,
  },
  {
    pattern: / SET (?:GLOBAL|PERSIST) \w|[ @.](?:SQL_LOG_BIN|BINLOG_FORMAT) = /g,
    problem: "An application's account cannot set global variables or control the binary log",
    severity: warning,
  },
  {
    pattern: /[ @.](?:DEFAULT_WEEK_FORMAT|DIV_PRECISION_INCREMENT|INNODB_FT_\w*STOPWORD\w*) = /g,
    problem:
      "Replicas ignore a session's value of this variable in generated columns, constraints and indexes, so set it in mysql.config",
    severity: warning,
  },
];

/** Session state that the gateway cannot move to another member. */
const PINNING = {
  'named locks': / GET_LOCK \(/,
  'temporary tables': / CREATE TEMPORARY /,
  'LOCK TABLES': /^ LOCK TABLE/,
  PREPARE: / PREPARE \S+ FROM /,
  HANDLER: /^ HANDLER /,
};

type Cascade = Readonly<Record<'parent' | 'child', string>>;

const cascadeLimits = (cascades: readonly Cascade[], isSqlLayer: boolean): readonly Limit[] => [
  {
    pattern: / DELETE (?:(?:(?!FROM |ON )[^\s;]+ )+, |FROM (?:[^\s;]+ \. )*[^\s;]+ , )[^;]*/g,
    when: (words) =>
      cascades.some(({ parent, child }) =>
        [parent, child].every((name) => words.includes(wordOf(name))),
      ),
    problem:
      'A DELETE from both a parent and its cascading child can stop replication, so delete only from the parent',
  },
  {
    pattern: / REPLACE (?:LOW_PRIORITY |DELAYED )?(?:INTO )?(?:TABLE )?(?:\S+ \. )?\S+/g,
    when: (words) => isSqlLayer && cascades.some(({ parent }) => words.at(-1) === wordOf(parent)),
    problem:
      'On the cluster, a REPLACE of a parent row runs ON DELETE, so use INSERT … ON DUPLICATE KEY UPDATE',
  },
];

export async function documentedLimits(
  { source, databases, there }: Subject,
  objects: readonly SchemaObject[],
  digests: readonly Digest[],
): Promise<readonly Finding[]> {
  const cascades = await source.query<Cascade>(`SELECT SUBSTRING_INDEX(ref_name, '/', -1) AS parent,
      SUBSTRING_INDEX(for_name, '/', -1) AS child FROM information_schema.innodb_foreign
    WHERE type & 3 /* ON DELETE CASCADE or SET NULL */ AND SUBSTRING_INDEX(for_name, '/', 1) IN ${literals(databases)}`);
  const isSqlLayer = there['innodb_native_foreign_keys'] === 'OFF';
  const programs = objects
    .filter(({ type }) => type !== 'TABLE')
    .map((one) => ({ ...one, words: outline(one.sql, one.mode) }));
  const statements = digests.map((one) => ({ ...one, words: outline(bytesOf(one.text)) }));
  const findings = [...LIMITS, ...cascadeLimits(cascades, isSqlLayer)].flatMap((limit) => {
    const { pattern, only, when = () => true, problem, severity = incompatible } = limit;
    const isHit = ({ words }: { readonly words: string }): boolean =>
      words.matchAll(pattern).some(([match]) => when(match.split(' ')));
    const sent = only === 'programs' ? [] : statements.filter(isHit).map(excerptOf);
    return found(
      ...(only === 'digests' ? [] : programs.filter(isHit)).map(({ type, path }) =>
        severity(
          `${problem}. This affects the ${type.toLowerCase()} ${path}.`,
          changeOrDrop(type, path),
        ),
      ),
      sent.length > 0 &&
        severity(`${problem}. This affects these statements:`, bullets(sent), FORGET_DIGESTS),
    );
  });
  const pinning = Object.entries(PINNING)
    .filter(([, pattern]) => [...programs, ...statements].some(({ words }) => pattern.test(words)))
    .map(([name]) => name);
  return found(
    ...findings,
    pinning.length > 0 &&
      note(
        `A failover closes the connections that are using ${pinning.join(', ')}, as the source's statements or programs do.`,
      ),
    isSqlLayer &&
      cascades.length > 0 &&
      note(
        'The cluster enforces foreign keys as MySQL 8.4 does: REPLACE runs ON DELETE, and cascades are not in the binary log.',
      ),
  );
}
