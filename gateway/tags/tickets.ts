import { hash } from 'node:crypto';
import type { Primary, Topology } from '../../common/mysql-client/topology/topology.ts';
import { loginError, runOn } from '../members/primary.ts';
import { TICKET_KEY } from '../procedures/sessions.ts';

/**
 * Computes a ticket, which proves to the primary that a gateway assigned the tag to the connection.
 */
export type Signer = (tag: string, connectionId: number) => string;

/**
 * Signs tickets. An account needs a ticket to use a GTID tag, as proof that a gateway assigned the
 * tag.
 */
export class Tickets {
  readonly #topology: Topology;
  readonly #signers = new WeakMap<Primary, Promise<Signer>>();

  constructor(topology: Topology) {
    this.#topology = topology;
  }

  /**
   * Returns the function that signs tickets for a primary. A ticket authorizes one connection to
   * use one GTID tag. The signing key is read from the primary on first use.
   * @throws ServerError if the primary is at `max_connections`, or ConnectionLost if reading the
   * key fails for another reason
   */
  signerFor(primary: Primary): Promise<Signer> {
    return this.#signers.getOrInsertComputed(primary, () => this.#readKey(primary));
  }

  /** Discards the cached key after the primary has refused a ticket. */
  forgetKey(primary: Primary): void {
    this.#signers.delete(primary);
  }

  async #readKey(primary: Primary): Promise<Signer> {
    try {
      const { sets } = await runOn(this.#topology, primary, `SELECT ${TICKET_KEY}() AS secret`);
      const rest = [primary.serverUuid, primary.epoch, String(sets[0]?.[0]?.['secret'])].join(' ');
      return (tag, connectionId) => hash('sha256', `${tag} ${connectionId} ${rest}`);
    } catch (cause) {
      this.forgetKey(primary);
      throw loginError(cause);
    }
  }
}
