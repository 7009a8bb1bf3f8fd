import type { Topology } from '../mysql-client/topology/topology.ts';
import { coalesced } from './coalesced.ts';
import type { DependentTable } from './decide/accesses.ts';
import { keyOf } from './decide/programs.ts';
import { ConnectionLost } from './errors.ts';
import { runOn } from './primary.ts';
import { LIST_DEPENDENT_TABLES } from './procedures/lists.ts';

const LIST_MS = 30_000;
const CACHE_MS = 1000;
/** A slow listing is cached for this multiple of its duration, which bounds the primary's load. */
const CACHE_FACTOR = 20;

export interface Dependencies {
  /** The global value of each variable, spelled as in session tracking. */
  readonly globals: Readonly<Record<string, unknown>>;
  /** The tables by the {@link keyOf} their names. */
  readonly tables: ReadonlyMap<string, readonly DependentTable[]>;
}

/**
 * Lists, on demand, the tables of a shard whose definitions depend on session variables that the
 * binlog does not record.
 */
export class DependentTables {
  /** `performance.now()` at the last DDL that this gateway has run or heard of. */
  invalidatedAt = 0;
  readonly #topology: Topology;
  #cached: (Dependencies & { readonly beganAt: number; readonly expiresAt: number }) | undefined;

  constructor(topology: Topology) {
    this.#topology = topology;
  }

  /** Returns the most recent list if it is young enough, even if DDL has run since. */
  youngerThan(ageMs: number): Dependencies | undefined {
    const cached = this.#cached;
    return cached && performance.now() - cached.beganAt < ageMs ? cached : undefined;
  }

  invalidate(): void {
    this.invalidatedAt = performance.now();
  }

  /** @throws Error if the primary cannot be queried */
  async read(): Promise<Dependencies> {
    const cached = this.#cached;
    const isValid =
      cached && cached.beganAt > this.invalidatedAt && cached.expiresAt > performance.now();
    return isValid ? cached : await this.#list();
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
    const [globals = {}, ...tables] = sets.flat();
    this.#cached = {
      globals,
      tables: Map.groupBy(tables as unknown as DependentTable[], ({ name }) => keyOf(name)),
      beganAt,
      expiresAt: beganAt + Math.max(CACHE_MS, (performance.now() - beganAt) * CACHE_FACTOR),
    };
    return this.#cached;
  });
}
