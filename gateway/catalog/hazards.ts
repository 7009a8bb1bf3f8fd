import type { Log } from '../../common/mysql-client/log.ts';
import { keyOf, type Hazard } from '../decide/schema/programs.ts';
import type { GatewayMetrics } from '../monitoring/metrics.ts';
import type { Work } from '../turns.ts';

interface Seen {
  readonly hazard: Hazard;
  /** The `performance.now()` at which a listing first lacked the program. */
  goneAt: number;
}

/** The entries of one lookup key, by their kind and exact names. */
type Entries = Map<string, Seen>;

/**
 * Every stored program seen so far that can leave untracked session state. Dropped programs stay,
 * because a session keeps that state after the program is dropped.
 */
export class Hazards {
  readonly #log: Log;
  readonly #metrics: GatewayMetrics;
  /** By the lookup keys of the handle, and then of the schema. */
  readonly #index = new Map<string, Map<string, Entries>>();
  #current = new Set<Seen>();
  /** This shard's contribution to the `stateful_databases` gauge. */
  #schemas = 0;

  constructor(log: Log, metrics: GatewayMetrics) {
    [this.#log, this.#metrics] = [log, metrics];
  }

  get isEmpty(): boolean {
    return this.#index.size === 0;
  }

  /**
   * Finds a program that statements may have run.
   * @param keys the statements' identifiers and default schemas, normalized by {@link keyOf}
   * @param since `performance.now()` before the first of the statements
   */
  find(
    keys: ReadonlySet<string>,
    kinds: readonly Hazard['kind'][],
    since: number,
  ): Hazard | undefined {
    for (const handle of keys.intersection(this.#index)) {
      const bySchema = this.#index.get(handle) ?? new Map<string, Entries>();
      const seen = keys
        .intersection(bySchema)
        .values()
        .flatMap((schema) => bySchema.get(schema)?.values() ?? [])
        .find(({ hazard, goneAt }) => goneAt > since && kinds.includes(hazard.kind));
      if (seen !== undefined) return seen.hazard;
    }
    return undefined;
  }

  /** Records the hazards of a new listing. */
  *update(hazards: readonly Hazard[]): Work<void> {
    const current = new Set<Seen>();
    const schemas = new Set<string>();
    for (const hazard of hazards) {
      current.add(this.#add(hazard));
      schemas.add(hazard.schema);
      yield;
    }
    for (const gone of this.#current.difference(current)) gone.goneAt = performance.now();
    this.#current = current;
    this.#metrics.statefulDatabases.inc(schemas.size - this.#schemas);
    this.#schemas = schemas.size;
  }

  /** Forgets the dropped programs. Call this when no session is left that could have run one. */
  forgetDropped(): void {
    for (const [handle, bySchema] of this.#index) {
      for (const [schema, entries] of bySchema) {
        const kept = new Map(entries.entries().filter(([, { goneAt }]) => goneAt === Infinity));
        if (kept.size === 0) bySchema.delete(schema);
        else bySchema.set(schema, kept);
      }
      if (bySchema.size === 0) this.#index.delete(handle);
    }
  }

  #add(hazard: Hazard): Seen {
    const { kind, schema, handle, source } = hazard;
    const bySchema = this.#index.get(keyOf(handle)) ?? new Map<string, Entries>();
    const entries = bySchema.get(keyOf(schema)) ?? new Map<string, Seen>();
    const id = JSON.stringify([kind, schema, handle]);
    const known = entries.get(id);
    if (known?.goneAt === Infinity) return known;
    const seen = { hazard, goneAt: Infinity };
    this.#index.set(keyOf(handle), bySchema.set(keyOf(schema), entries.set(id, seen)));
    if (kind === 'procedure')
      this.#log.warn(
        { schema },
        `A failover will close the connections that have called ${handle}: ${source} has a PREPARE without a DEALLOCATE`,
      );
    else
      this.#log.info(
        { schema },
        `Inspecting sessions after each use of ${handle}: ${source} can change them`,
      );
    return seen;
  }
}
