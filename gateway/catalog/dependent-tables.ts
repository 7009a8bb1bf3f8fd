import type { Row } from '../../common/mysql-client/connections/connections.ts';
import type { Primary, Topology } from '../../common/mysql-client/topology/topology.ts';
import {
  spatialSearchIndex,
  type IndexPart,
  type SpecialColumn,
} from '../../common/mysql/spatial-search.ts';
import { literal } from '../../common/sql/quote.ts';
import { coalesced } from '../coalesced.ts';
import type { DependentTable, TablesByName } from '../decide/schema/accesses.ts';
import { dependsOnMode, featuresOfSearch, featuresOfTable } from '../decide/schema/dependencies.ts';
import { keyOf } from '../decide/schema/programs.ts';
import type { FragileTable } from '../decide/schema/repeated-updates.ts';
import type { Feature } from '../decide/schema/unlogged-variables.ts';
import { ConnectionLost } from '../errors.ts';
import { runOn } from '../members/primary.ts';
import { LIST_DEPENDENT_TABLES, LIST_INDEXES } from '../procedures/lists.ts';
import { inTurns, type Work } from '../turns.ts';
import { fragileTablesIn } from './fragile-tables.ts';

const LIST_MS = 30_000;
const CACHE_MS = 1000;
/** A slow listing is cached for this multiple of its duration, which bounds the primary's load. */
const CACHE_FACTOR = 20;
/** Without DDL, {@link DependentTables.known} keeps a list this many times longer. */
const BACKGROUND_FACTOR = 10;

export interface Dependencies {
  /** The global value of each variable, spelled as in session tracking. */
  readonly globals: Readonly<Record<string, unknown>>;
  readonly tables: TablesByName;
  /** Those of the tables that depend on the time zone. */
  readonly zoned: TablesByName;
  /** Those in which the `sql_mode` of a stored program can change a value. */
  readonly byMode: TablesByName;
  /** Those that have a SPATIAL or FULLTEXT index, or that depend on the time zone and have a stored generated column. */
  readonly needingKey: TablesByName;
  /**
   * Those in which replicas may not find a row. Without a key, they search by that index. Without
   * a key or in the key, they search for the column's value in the zone of the session that changes the row.
   */
  readonly appendOnly: TablesByName;
  readonly fragile: TablesByName<FragileTable>;
}

interface Listing extends Dependencies {
  readonly beganAt: number;
  readonly cacheMs: number;
}

type Lists = Readonly<
  Record<
    'expressions' | 'timestamps' | 'texts' | 'searched' | 'generated',
    readonly (string | null)[]
  >
>;

function featuresIn(json: unknown): readonly Feature[] {
  const listed = JSON.parse(String(json)) as Lists & { readonly unsigned: number };
  const list = (name: keyof Lists): readonly string[] => listed[name].filter((one) => one !== null);
  const definition = {
    expressions: list('expressions'),
    timestamps: list('timestamps'),
    texts: list('texts'),
    hasUnsigned: listed.unsigned > 0,
  };
  return [
    ...featuresOfTable(definition),
    ...(dependsOnMode(definition) ? (['programMode'] as const) : []),
    ...featuresOfSearch(definition, list('searched'), list('generated')),
  ];
}

const tableOf = (row: Row, feature: Feature): DependentTable => ({
  schema: String(row['schema']),
  name: String(row['name']),
  feature,
});

interface Tables {
  readonly tables: DependentTable[];
  readonly needingKey: readonly DependentTable[];
  readonly fragile: readonly FragileTable[];
}

/** Analyzes the two lists of tables that `LIST_DEPENDENT_TABLES` returns. */
function* tablesIn(withExpressions: readonly Row[], withIndexes: readonly Row[]): Work<Tables> {
  const having = (flag: string, feature: Feature): readonly DependentTable[] =>
    withIndexes.filter((row) => Number(row[flag]) === 1).map((row) => tableOf(row, feature));
  const needingKey = [...having('hasFulltext', 'search'), ...having('hasSpatial', 'search')];
  const tables: DependentTable[] = [];
  for (const row of withExpressions) {
    const features = featuresIn(row['definition']);
    tables.push(...features.map((feature) => tableOf(row, feature)));
    if (Number(row['hasStored']) === 1 && features.includes('zone'))
      needingKey.push(tableOf(row, 'search'));
    yield;
  }
  const fragile = yield* fragileTablesIn(withExpressions, withIndexes);
  return { tables: [...tables, ...having('hasFulltext', 'fulltext')], needingKey, fragile };
}

const byName = <Table extends DependentTable>(tables: readonly Table[]): TablesByName<Table> =>
  Map.groupBy(tables, ({ name }) => keyOf(name));

/**
 * Lists, on demand, the tables of a shard whose definitions depend on session variables that
 * replicas may not receive, and those in which replicas may not find a row.
 */
export class DependentTables {
  /** `performance.now()` at the last DDL that this gateway has run or heard of. */
  invalidatedAt = 0;
  readonly #topology: Topology;
  #cached: Listing | undefined;
  /** The time of the last DDL that is known to have added an expression. */
  #changedAt = 0;
  /** The earliest time for the next listing in the background. */
  #pausesUntil = 0;

  constructor(topology: Topology) {
    this.#topology = topology;
  }

  /** Begins the first listing, so that a session's first write has it. */
  prefetch(): void {
    if (this.#cached === undefined) this.known();
  }

  /**
   * Returns the most recent list without waiting, and replaces an old one in the background.
   * @returns undefined if there is none, or if it is known to lack a table
   */
  known(): Dependencies | undefined {
    const cached = this.#cached;
    const { beganAt = 0, cacheMs = 0 } = cached ?? {};
    const dueAt = beganAt + cacheMs * (beganAt > this.invalidatedAt ? BACKGROUND_FACTOR : 1);
    if (performance.now() > Math.max(dueAt, this.#pausesUntil)) this.#listLater();
    return beganAt > this.#changedAt ? cached : undefined;
  }

  /** Returns the most recent list if it is young enough, even if DDL has run since. */
  youngerThan(ageMs: number): Dependencies | undefined {
    const cached = this.#cached;
    return cached && performance.now() - cached.beganAt < ageMs ? cached : undefined;
  }

  invalidate(): void {
    this.invalidatedAt = performance.now();
  }

  /**
   * Discards the list, and waits for the next one, however slow: a write is refused only for a table
   * that is listed. Never rejects.
   */
  async reload(): Promise<void> {
    this.invalidate();
    const time = this.invalidatedAt;
    await this.#list().catch(() => undefined);
    this.#changedAt = Math.max(this.#changedAt, time);
  }

  /** @throws Error if the primary cannot be queried */
  async read(): Promise<Dependencies> {
    const cached = this.#cached;
    if (cached === undefined || cached.beganAt <= this.invalidatedAt) return await this.#list();
    const ageMs = performance.now() - cached.beganAt;
    if (ageMs > 2 * cached.cacheMs) return await this.#list();
    if (ageMs > cached.cacheMs && performance.now() > this.#pausesUntil) this.#listLater();
    return cached;
  }

  #listLater(): void {
    this.#pausesUntil = Infinity;
    const pause = (ms: number): void => void (this.#pausesUntil = performance.now() + ms);
    const beganAt = performance.now();
    this.#list().then(
      () => pause(0),
      () => pause(Math.max(CACHE_MS, (performance.now() - beganAt) * CACHE_FACTOR)),
    );
  }

  async #searchesSpatially(primary: Primary, { schema, name }: DependentTable): Promise<boolean> {
    const sql = `CALL ${LIST_INDEXES}(${literal(schema)}, ${literal(name)})`;
    const [columns = [], parts = []] = (await runOn(this.#topology, primary, sql, LIST_MS)).sets;
    return (
      spatialSearchIndex(parts as readonly IndexPart[], columns as readonly SpecialColumn[]) !==
      undefined
    );
  }

  readonly #list = coalesced(async (): Promise<Dependencies> => {
    const primary = this.#topology.primary();
    if (primary === undefined) throw new ConnectionLost();
    const beganAt = performance.now();
    const { sets } = await runOn(
      this.#topology,
      primary,
      `CALL ${LIST_DEPENDENT_TABLES}()`,
      LIST_MS,
    );
    const [[globals = {}] = [], withExpressions = [], withIndexes = []] = sets;
    const { tables, needingKey, fragile } = await inTurns(tablesIn(withExpressions, withIndexes));
    for (const row of withIndexes) {
      if (Number(row['hasSpatial']) === 0 || Number(row['hasKey']) === 1) continue;
      const table = tableOf(row, 'search');
      if (await this.#searchesSpatially(primary, table)) tables.push(table);
    }
    this.#cached = {
      globals,
      tables: byName(tables),
      zoned: byName(tables.filter(({ feature }) => feature === 'zone')),
      byMode: byName(tables.filter(({ feature }) => feature === 'programMode')),
      needingKey: byName(needingKey),
      appendOnly: byName(tables.filter(({ feature }) => feature === 'search')),
      fragile: byName(fragile),
      beganAt,
      cacheMs: Math.max(CACHE_MS, (performance.now() - beganAt) * CACHE_FACTOR),
    };
    return this.#cached;
  });
}
