import type { Log } from '../mysql-client/log.ts';
import { hazardsOf, type Hazard, type Program } from './decide/programs.ts';
import { ConnectionLost } from './errors.ts';
import { LIST_PROGRAMS } from './procedures.ts';
import { firstRow } from './protocol/response.ts';
import type { Link } from './session/link.ts';

const LIST_MS = 30_000;

/**
 * Finds the stored programs that a session may have depended on without the gateway's knowledge.
 * It reads them after a failover, so ordinary statements pay nothing.
 */
export class StoredPrograms {
  readonly #log: Log;
  #latest: { readonly epoch: number; readonly hazards: Promise<readonly Hazard[]> } | undefined;

  constructor(log: Log) {
    this.#log = log;
  }

  /**
   * For each effect, a hazard in a schema in which the session's account has a privilege.
   * @param link a new connection, on which nothing is restored yet
   * @param sinceEpoch that of the session's previous connection
   * @throws ConnectionLost, ServerError
   */
  async reachableBy(link: Link, sinceEpoch: number): Promise<readonly Hazard[]> {
    const hazards = await this.#hazards(link, sinceEpoch);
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
  async #hazards({ primary }: Link, sinceEpoch: number): Promise<readonly Hazard[]> {
    if (this.#latest === undefined || this.#latest.epoch <= sinceEpoch) {
      const listing = primary.pool.run(`CALL ${LIST_PROGRAMS}()`, [], { deadlineMs: LIST_MS });
      const hazards = listing.then(({ sets }) => hazardsOf(sets.flat() as unknown as Program[]));
      this.#latest = { epoch: primary.epoch, hazards };
    }
    const latest = this.#latest;
    try {
      return await latest.hazards;
    } catch (error) {
      if (this.#latest === latest) {
        this.#latest = undefined;
        const { message } = error as Error;
        this.#log.warn({ cause: message }, 'Listing the stored programs failed; retrying');
      }
      throw new ConnectionLost();
    }
  }
}
