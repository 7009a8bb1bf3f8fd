import { HEADER } from '../../common/binlog/format.ts';
import { bodyOf, seal } from '../../common/binlog/stream-events.ts';
import { tableIdIn, tableNameIn } from '../../common/binlog/table-map.ts';
import { Broken } from '../errors.ts';

const FLAGS_AT = HEADER + 6;
const FLAG = { statementEnd: 0x01, noForeignKeyChecks: 0x02, sqlForeignKeys: 0x10 } as const;

/** A row event with its Table_map event. A BINLOG statement can apply this pair on its own. */
export interface Rows {
  readonly kind: 'rows';
  /** `DATABASE.TABLE`, for messages. */
  readonly table: string;
  readonly events: Buffer;
}

/** Makes each row event a statement of its own, so that statements can be filtered and split. */
export class RowFilter {
  readonly #databases: ReadonlySet<string>;
  readonly #maps = new Map<number, Buffer>();

  constructor(databases: readonly string[]) {
    this.#databases = new Set(databases);
  }

  addTableMap(event: Buffer): void {
    this.#maps.set(tableIdIn(bodyOf(event)), event);
  }

  /**
   * Pairs a row event with its Table_map event; undefined if the table's database is not migrated.
   */
  select(event: Buffer): Rows | undefined {
    const map = this.#maps.get(tableIdIn(bodyOf(event)));
    if (map === undefined) throw new Broken('A row event in the binary log names no table.');
    const flags = event.readUInt16LE(FLAGS_AT);
    if (flags & FLAG.statementEnd) this.#maps.clear();
    const [database, name] = tableNameIn(bodyOf(map));
    if (!this.#databases.has(database)) return undefined;
    event.writeUInt16LE(withoutSecondCascade(flags) | FLAG.statementEnd, FLAGS_AT);
    return {
      kind: 'rows',
      table: `${database}.${name}`,
      events: Buffer.concat([map, seal(event, 0)]),
    };
  }
}

/**
 * Disables foreign key checks for events whose cascades are already logged, so that they do not run
 * twice. Unlike InnoDB, the SQL layer of MySQL 9.6 and later logs cascaded changes.
 */
const withoutSecondCascade = (flags: number): number =>
  flags & FLAG.sqlForeignKeys ? (flags & ~FLAG.sqlForeignKeys) | FLAG.noForeignKeyChecks : flags;
