import { hash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Primary } from '../mysql-client/topology.ts';
import { hazardsOf, type Hazard, type Program } from './decide/programs.ts';
import { ConnectionLost } from './errors.ts';
import { LIST_PROGRAMS } from './procedures.ts';
import { firstRow } from './protocol/response.ts';
import type { Context } from './session/context.ts';
import type { Link } from './session/link.ts';

const LIST_MS = 30_000;
const POLL_MS = 1000;
/** The pause after a list, as a multiple of its duration. It bounds the cost of a large catalog. */
const PAUSE_FACTOR = 50;

type Options = Pick<Context, 'topology' | 'metrics' | 'log'>;

/** What a session knows of its own past. */
export interface Since {
  /** That of its previous connection. */
  readonly epoch: number;
  /** `performance.now()` before its first statement. */
  readonly beganAt: number;
}

/**
 * Finds the stored programs that a session may have depended on without the gateway's knowledge.
 * It reads them after a failover and in the background, so ordinary statements pay nothing.
 */
export class StoredPrograms {
  readonly #options: Options;
  /** By schema. State outlasts the program that left it, so these stay after it is dropped. */
  readonly #seen = new Map<string, { readonly hazard: Hazard; goneAt: number }>();
  #latest: { readonly epoch: number; readonly hazards: Promise<readonly Hazard[]> } | undefined;
  #analyzed: { readonly digest: string; readonly hazards: readonly Hazard[] } | undefined;
  #isWatching = false;
  /** This shard's part of the gauge. */
  #stateful = 0;

  constructor(options: Options) {
    this.#options = options;
  }

  /** Polls the primary for as long as there are sessions. Never rejects. */
  async watch(haveSessions: () => boolean): Promise<void> {
    if (this.#isWatching) return;
    this.#isWatching = true;
    while (haveSessions()) {
      const primary = this.#options.topology.primary();
      const began = performance.now();
      if (primary !== undefined) await this.#list(primary).catch(() => undefined);
      const pauseMs = (performance.now() - began) * PAUSE_FACTOR;
      await sleep(Math.min(Math.max(pauseMs, POLL_MS), LIST_MS), undefined, { ref: false });
    }
    this.#seen.clear();
    this.#isWatching = false;
  }

  /**
   * For each effect, a hazard in a schema in which the session's account has a privilege.
   * @param link a new connection, on which nothing is restored yet
   * @throws ConnectionLost, ServerError
   */
  async reachableBy(link: Link, { epoch, beganAt }: Since): Promise<readonly Hazard[]> {
    const current = await this.#current(link, epoch);
    const seen = this.#seen.values().filter(({ goneAt }) => goneAt > beganAt);
    const hazards = [...current, ...seen.map(({ hazard }) => hazard)];
    const reachable: Hazard[] = [];
    for (const [, group] of Map.groupBy(hazards, ({ effect }) => effect)) {
      const names = group.map(({ schema }) => `X'${Buffer.from(schema).toString('hex')}'`);
      const [position] = firstRow(
        await link.backend.query(
          `SELECT IFNULL(MAX(FIELD(CAST(schema_name AS BINARY), ${names.join()})), 0)
           FROM information_schema.schemata LIMIT 1`,
        ),
      );
      const hazard = group[Number(position) - 1];
      if (hazard !== undefined) reachable.push(hazard);
    }
    return reachable;
  }

  /** A list from a later epoch serves all sessions that have lost their member before it. */
  async #current({ primary }: Link, sinceEpoch: number): Promise<readonly Hazard[]> {
    if (this.#latest === undefined || this.#latest.epoch <= sinceEpoch)
      this.#latest = { epoch: primary.epoch, hazards: this.#list(primary) };
    const latest = this.#latest;
    try {
      return await latest.hazards;
    } catch (error) {
      if (this.#latest === latest) {
        this.#latest = undefined;
        const { message } = error as Error;
        this.#options.log.warn({ cause: message }, 'Listing the stored programs failed; retrying');
      }
      throw new ConnectionLost();
    }
  }

  async #list({ pool }: Primary): Promise<readonly Hazard[]> {
    const { sets } = await pool.run(`CALL ${LIST_PROGRAMS}()`, [], { deadlineMs: LIST_MS });
    const digest = hash('sha256', JSON.stringify(sets));
    if (this.#analyzed?.digest !== digest)
      this.#analyzed = { digest, hazards: hazardsOf(sets.flat() as unknown as Program[]) };
    const { hazards } = this.#analyzed;
    this.#remember(hazards.filter(({ effect }) => effect === 'leavesState'));
    return hazards;
  }

  #remember(hazards: readonly Hazard[]): void {
    const { log, metrics } = this.#options;
    for (const { schema, source } of hazards) {
      if (this.#seen.get(schema)?.goneAt === Infinity) continue;
      const reason = `${source} can take a named lock or set a user variable`;
      log.warn({ schema }, `A failover will close the connections to this database: ${reason}`);
    }
    const now = performance.now();
    for (const one of this.#seen.values()) one.goneAt = Math.min(one.goneAt, now);
    for (const hazard of hazards) this.#seen.set(hazard.schema, { hazard, goneAt: Infinity });
    metrics.statefulDatabases.inc(hazards.length - this.#stateful);
    this.#stateful = hazards.length;
  }
}
