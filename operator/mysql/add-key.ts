/** A column of a table without a primary key. */
export interface Column {
  /** The quoted column name. */
  readonly name: string;
  readonly isAutoIncrement: boolean;
  /**
   * The column is in the table's partitioning expression, so MySQL requires it in the new primary
   * key.
   */
  readonly isPartitioning: boolean;
}

const ROW_ID = '`holdfast_row_id`';
const ROW_HASH = '`holdfast_row_hash`';

/**
 * Builds the SQL that adds a primary key to a table. After an interrupted attempt, builds only the
 * remaining steps.
 *
 * Each member generates the key values itself, in row order, and concurrent inserts can leave that
 * order different on each member. The SQL therefore sorts the rows first, so that all members
 * assign the same keys. It sorts by a hash of the row, because a collation can treat different
 * values as equal. The primary key is added last, because ALTER TABLE ignores ORDER BY on a table
 * with a primary key.
 * @param table the schema-qualified, quoted table name
 */
export function addKeyStatement(table: string, columns: readonly Column[]): string {
  const names = columns.map(({ name }) => name);
  const counter = columns.find(({ isAutoIncrement }) => isAutoIncrement)?.name;
  const partitioning = columns.filter((one) => one.isPartitioning).map(({ name }) => name);
  const key = `ADD PRIMARY KEY (${[...new Set([counter ?? ROW_ID, ...partitioning])].join(', ')})`;
  const hasHash = names.includes(ROW_HASH);
  if (counter !== undefined && !hasHash) return `ALTER TABLE ${table} ${key};`;
  const steps = [
    `ADD ${ROW_HASH} BINARY(64) AS (SHA2(JSON_ARRAY(${names.join(', ')}), 256)) INVISIBLE`,
    `ADD ${ROW_ID} BIGINT UNSIGNED AUTO_INCREMENT INVISIBLE, ADD KEY (${ROW_ID}), ORDER BY ${ROW_HASH}`,
    `DROP ${ROW_HASH}, DROP KEY ${ROW_ID}, ${key}`,
  ];
  const done = Number(hasHash) + Number(counter !== undefined);
  return steps
    .slice(done)
    .map((step) => `ALTER TABLE ${table} ${step};`)
    .join(' ');
}
