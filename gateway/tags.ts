import { hash } from 'node:crypto';
import type { Primary, Topology } from '../mysql-client/topology.ts';
import { ConnectionLost, ServerError } from './errors.ts';
import { errnoOf, runOn } from './primary.ts';
import { TICKET_KEY } from './procedures/sessions.ts';
import { ERRNO } from './protocol/constants.ts';
import { errorPacket } from './protocol/packets.ts';

/** Proves to the primary that a gateway has assigned a tag to one of its connections. */
export type Signer = (tag: string, connectionId: number) => string;

/**
 * Assigns a GTID tag to each session of the write port. A tag stays in `gtid_executed` for good, so
 * the lowest free one is reused, whatever the account.
 */
export class Tags {
  readonly #topology: Topology;
  readonly #prefix: string;
  readonly #used = new Set<string>();
  readonly #signers = new WeakMap<Primary, Promise<Signer>>();

  constructor(topology: Topology, gateway: number) {
    [this.#topology, this.#prefix] = [topology, `gw${gateway}_`];
  }

  /** @param isTaken whether a session on the member still has a tag */
  take(isTaken: (tag: string) => boolean = () => false): string {
    for (let slot = 0; ; slot += 1) {
      const tag = this.#prefix + slot;
      if (this.#used.has(tag) || isTaken(tag)) continue;
      this.#used.add(tag);
      return tag;
    }
  }

  release(tag: string): void {
    this.#used.delete(tag);
  }

  /** @throws ServerError at `max_connections`; ConnectionLost, also until the routines are installed */
  signerFor(primary: Primary): Promise<Signer> {
    const signer = this.#signers.get(primary) ?? this.#readKey(primary);
    this.#signers.set(primary, signer);
    return signer;
  }

  /** The primary has refused a ticket. */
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
      if (errnoOf(cause) === ERRNO.tooManyConnections)
        throw new ServerError(
          errorPacket(ERRNO.tooManyConnections, '08004', 'Too many connections'),
        );
      throw new ConnectionLost('Reading the ticket key failed', { cause });
    }
  }
}
