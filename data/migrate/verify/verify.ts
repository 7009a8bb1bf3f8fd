import { listed } from '../../../common/servers/mysql/fingerprints/fingerprints.ts';
import { rowsFingerprint } from '../../../common/servers/mysql/fingerprints/row-fingerprint.ts';
import { Refused } from '../errors.ts';
import type { Direction } from '../server.ts';
import { Snapshot } from '../snapshot/snapshot.ts';
import { groupsOf, type Table, tablesOf } from '../snapshot/tables.ts';
import { align } from './align.ts';
import { recheck, refusePrepared } from './recheck.ts';

interface VerifyOptions {
  readonly signal: AbortSignal;
  readonly report: (text: string) => unknown;
}

interface Comparison {
  readonly tables: number;
  /** A description of each difference, such as ``rows of table `shop`.`order` ``. */
  readonly differences: readonly string[];
}

interface Verification extends Comparison {
  /** Identifies the last DDL statement that the schema compatibility checks covered. */
  readonly lastDdl: string;
}

const ROUNDS = 10;

/**
 * Compares the schema and rows of the source and the cluster while applications write and
 * replication runs.
 */
export async function verify(direction: Direction, options: VerifyOptions): Promise<Verification> {
  await refusePrepared(direction, options.signal);
  const comparison = await compare(direction, options);
  // Repeat the schema compatibility checks, because DDL may have run during the comparison.
  return { ...comparison, lastDdl: await recheck(direction, options.signal) };
}

/**
 * Compares all definitions and rows. If DDL changes a table before its rows are read, that table is
 * compared in another round, with new snapshots.
 */
async function compare(direction: Direction, options: VerifyOptions): Promise<Comparison> {
  const { databases } = direction;
  const { signal, report } = options;
  /**
   * The verified tables, keyed by name and InnoDB table ID. The name alone is not enough, because
   * RENAME TABLE can give an unverified table the name of a verified table.
   */
  const verified = new Set<string>();
  for (let round = 1; ; round += 1) {
    await using origin = await Snapshot.connect(direction.origin, signal);
    await using destination = await Snapshot.connect(direction.destination, signal);
    const unequal = await align(origin, destination, databases, options);

    const tables = await tablesOf(origin.reader, databases);
    const pending = tables.filter((table) => !verified.has(origin.identity(table)));
    const results = new Map<Table, boolean>();
    for (const group of groupsOf(pending)) {
      const left = pending.length - results.size;
      await report(`comparing tables: ${left} of ${tables.length} left`);
      for (const result of await compareRows(origin, destination, group)) results.set(...result);
    }
    for (const table of results.keys()) verified.add(origin.identity(table));
    const postponed = pending.filter((table) => !results.has(table)).map(({ path }) => path);
    const found = [...results].flatMap(([{ path }, isEqual]) =>
      isEqual ? [] : `rows of table ${path}`,
    );
    const differences = [...unequal, ...found];

    if (differences.length > 0 || postponed.length === 0)
      return { tables: tables.length, differences };
    if (round === ROUNDS)
      throw new Refused(
        `Cannot verify ${listed(postponed)}: DDL keeps changing it. Pause the DDL.`,
      );
  }
}

/**
 * Compares the rows of each table that both snapshots can still read.
 * @returns whether the rows are equal, for each of those tables
 */
function compareRows(
  origin: Snapshot,
  destination: Snapshot,
  tables: readonly Table[],
): Promise<ReadonlyMap<Table, boolean>> {
  return origin.holding(tables, (changedThere) =>
    destination.holding(tables, async (changedHere) => {
      const results = new Map<Table, boolean>();
      for (const table of tables) {
        if (changedThere.includes(table) || changedHere.includes(table)) continue;
        const [one, other] = await Promise.all([
          rowsFingerprint(origin.reader, table, { hasJsonTypes: true }),
          rowsFingerprint(destination.reader, table, { hasJsonTypes: true }),
        ]);
        results.set(table, one === other);
      }
      return results;
    }),
  );
}
