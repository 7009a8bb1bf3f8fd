import { literal, literals, qualified, quoted } from '../../../common/sql/quote.ts';
import { Refused } from '../errors.ts';
import { blocker, type Finding } from './finding.ts';
import { ignoreMissing, type Subject } from './subject.ts';

/*
 * Checks that full-text searches will work the same after a migration. The source and the cluster
 * each build their own FULLTEXT indexes, so different settings can make MATCH find different rows.
 */

type Sides = Pick<Subject, 'source' | 'cluster' | 'databases'>;

interface Index {
  readonly table: string;
  /** The quoted index name. The names in `columns` are quoted too. */
  readonly name: string;
  readonly columns: string;
  /** The full-text parser's name; empty for the built-in parser. */
  readonly parser: string;
}

const NAME = '`(?:[^`]|``)+`';
const SHOWN = new RegExp(
  `^  FULLTEXT (?:KEY (${NAME}) \\((${NAME}(?:,${NAME})*)\\)(?:.*? WITH PARSER \`(\\w+))?)?`,
  'gm',
);
/** The token size variables of each full-text parser. Members support no other parsers. */
const TOKEN_SIZES: Readonly<Record<string, readonly string[]>> = {
  '': ['innodb_ft_min_token_size', 'innodb_ft_max_token_size'],
  ngram: ['ngram_token_size'],
};

const dropping = (indexes: readonly Index[]): readonly string[] => [
  'Drop these indexes on the source until the migration has ended:',
  ...indexes.map(({ table, name }) => `ALTER TABLE ${table} DROP INDEX ${name};`),
];

async function indexesOf({ source, databases }: Sides): Promise<readonly Index[]> {
  const tables = await source.query<Record<'db' | 'owner', string>>(
    `SELECT DISTINCT TABLE_SCHEMA AS db, TABLE_NAME AS owner FROM information_schema.STATISTICS
      WHERE TABLE_SCHEMA IN ${literals(databases)} AND INDEX_TYPE = 'FULLTEXT'`,
  );
  const indexes: Index[] = [];
  for (const table of tables.map(({ db, owner }) => qualified(db, owner))) {
    const shown = await source.query(`SHOW CREATE TABLE ${table}`).catch(ignoreMissing);
    const sql = shown?.[0]?.['Create Table'] ?? '';
    for (const [, name, columns = '', parser = ''] of sql.matchAll(SHOWN)) {
      if (name === undefined)
        throw new Refused(
          `Cannot read the definition of a FULLTEXT index of ${table}. Drop it until the migration has ended.`,
        );
      indexes.push({ table, name, columns, parser });
    }
  }
  return indexes;
}

const onBoth = ({ source, cluster }: Sides, sql: string): Promise<(string | undefined)[]> =>
  Promise.all([source, cluster].map((side) => side.value(sql).catch(ignoreMissing)));

async function settings(sides: Sides, indexes: readonly Index[]): Promise<readonly Finding[]> {
  const parsers = [...new Set(indexes.map(({ parser }) => parser))];
  const findings = parsers
    .filter((name) => !(name in TOKEN_SIZES))
    .map((name) =>
      blocker(
        `The full-text parser ${quoted(name)} is not supported.`,
        dropping(indexes.filter(({ parser }) => parser === name)),
      ),
    );
  const sizes = parsers.flatMap((name) => TOKEN_SIZES[name] ?? []);
  for (const name of [...sizes, 'innodb_ft_enable_stopword']) {
    const [there, here] = await onBoth(sides, `SELECT @@global.${name}`);
    if (there === here) continue;
    findings.push(
      blocker(
        `${name} is ${there} on the source and ${here} on the cluster, so MATCH would find other rows.`,
        `Set ${name}: ${there} in mysql.config. Then recreate any FULLTEXT index that the cluster already has.`,
      ),
    );
  }
  // Reject a custom stopword table even if the source and the cluster name the same table. The
  // migration would build the cluster's FULLTEXT indexes before copying that table's rows, so the
  // indexes would not use the stopwords.
  for (const name of ['innodb_ft_server_stopword_table', 'innodb_ft_user_stopword_table']) {
    const [there, here] = await onBoth(sides, `SELECT @@global.${name}`);
    if (!there && !here) continue;
    findings.push(
      blocker(
        `The ${there ? 'source' : 'cluster'} has an ${name}, so MATCH could find other rows.`,
        dropping(indexes),
        'Alternatively, unset the variable, and recreate them at once.',
      ),
    );
  }
  return findings;
}

/**
 * Whether the index uses different stopwords on the source and on the cluster. A table keeps the
 * stopword settings of the session that indexed it, and only a search reveals those settings.
 */
async function hasOtherStopwords(sides: Sides, { table, columns }: Index): Promise<boolean> {
  // Try short words first, because the ngram parser splits long ones into tokens that are not
  // stopwords.
  const words = await sides.cluster.query<{ value: string }>(
    'SELECT value FROM information_schema.INNODB_FT_DEFAULT_STOPWORD ORDER BY LENGTH(value)',
  );
  // Stop at the first word that matches, because InnoDB collects all matches in memory.
  for (const { value } of words) {
    const results = await onBoth(
      sides,
      `SELECT /*+ SET_VAR(optimizer_switch = 'use_invisible_indexes=on') */
        EXISTS (SELECT 1 FROM ${table} WHERE MATCH (${columns}) AGAINST (${literal(value)} IN BOOLEAN MODE))`,
    );
    if (results.includes(undefined)) return false;
    if (results.includes('1')) return results.includes('0');
  }
  return false;
}

export async function fullText(sides: Sides): Promise<readonly Finding[]> {
  const indexes = await indexesOf(sides);
  if (indexes.length === 0) return [];
  const findings = [...(await settings(sides, indexes))];
  for (const index of indexes)
    if (await hasOtherStopwords(sides, index))
      findings.push(
        blocker(
          `The FULLTEXT index ${index.name} of ${index.table} finds stopwords on one side only.`,
          "Set the innodb_ft_enable_stopword that you need globally on both sides. Then drop the table's FULLTEXT indexes, and create them again.",
        ),
      );
  return findings;
}
