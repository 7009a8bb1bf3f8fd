import { EVENT, HEADER } from '../../../common/binlog/format.ts';
import { bodyOf, lengthOf, seal, typeOf } from '../../../common/binlog/stream-events.ts';
import { tableIdIn, tableNameIn } from '../../../common/binlog/table-map.ts';
import type { Named } from '../../../common/sql/token-cursor.ts';
import { Broken } from '../errors.ts';

const FLAGS_AT = HEADER + 6;
const FLAG = { statementEnd: 0x01, noForeignKeyChecks: 0x02, sqlForeignKeys: 0x10 } as const;

/** A row event with its Table_map event. A BINLOG statement can apply this pair on its own. */
export interface Rows {
  readonly kind: 'rows';
  /** `DATABASE.TABLE`, for messages. */
  readonly table: string;
  readonly target: Named;
  readonly events: Buffer;
}

/**
 * Selects the binary log row events that belong to the migrated databases. One SQL statement can
 * produce several row events. Each event is turned into a separate BINLOG statement, so that it can
 * be applied or skipped independently.
 */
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
      target: { database, name },
      events: Buffer.concat([map, seal(event, 0)]),
    };
  }
}

/**
 * Disables foreign key checks for a row event whose cascaded changes are also in the binary log, so
 * that the cascade does not run twice. MySQL 9.6 and later log cascaded changes when the SQL layer,
 * rather than InnoDB, handles foreign keys.
 */
const withoutSecondCascade = (flags: number): number =>
  flags & FLAG.sqlForeignKeys ? (flags & ~FLAG.sqlForeignKeys) | FLAG.noForeignKeyChecks : flags;

/** Lets inserts and updates refer to missing parent rows. Deletes still cascade. */
export function withoutParentChecks(rows: Rows): Rows {
  const map = rows.events.subarray(0, lengthOf(rows.events));
  const event = Buffer.from(rows.events.subarray(map.length));
  if (typeOf(event) === EVENT.delete) return rows;
  event.writeUInt16LE(event.readUInt16LE(FLAGS_AT) | FLAG.noForeignKeyChecks, FLAGS_AT);
  return { ...rows, events: Buffer.concat([map, seal(event, 0)]) };
}
