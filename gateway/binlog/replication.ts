import { ProtocolError } from '../../common/errors/protocol-error.ts';
import { ServerError } from '../errors.ts';
import { STATUS } from '../protocol/constants.ts';
import { eofPacket, Packets, queryPacket } from '../protocol/packets.ts';
import type { Wire } from '../protocol/wire.ts';
import type { RecoveryCoordinator } from '../session/recovery/coordinator.ts';
import { Consumer } from './consumer.ts';
import { reportedIn, withOrigin, type Reported } from './positions.ts';
import { preferencesIn, READ_PREFERENCES } from './preferences.ts';
import { refusal } from './refusal.ts';
import { Relay } from './relay.ts';
import { parseRequest } from './request.ts';

/** Runs a COM_QUERY in the client's session. */
type Query = (packet: Buffer) => Promise<Packets>;

/** Turns a session into a binary log stream. */
export class Replication {
  readonly #coordinator: RecoveryCoordinator;
  readonly #client: Wire;
  readonly #query: Query;
  #reported: Reported | undefined;
  #relay: Relay | undefined;
  #isDraining = false;

  constructor(coordinator: RecoveryCoordinator, client: Wire, query: Query) {
    this.#coordinator = coordinator;
    this.#client = client;
    this.#query = query;
  }

  get isStreaming(): boolean {
    return this.#relay !== undefined;
  }

  /** Serves `SHOW BINARY LOG STATUS`, and remembers which member reported the position. */
  async showPosition(packet: Buffer): Promise<Packets> {
    const packets = await this.#query(packet);
    this.#reported = reportedIn(packets.payloads(), this.#coordinator.link.entry.serverUuid);
    return packets;
  }

  /**
   * Serves a binary log dump, which is always a connection's last command.
   * @returns the final EOF or error packet
   */
  async dump(packet: Buffer): Promise<Packets> {
    const { context, identity } = this.#coordinator.connector;
    try {
      await this.#stream(packet);
      return Packets.of([eofPacket(STATUS.autocommit)]);
    } catch (cause) {
      const error =
        cause instanceof ProtocolError
          ? refusal(`Streaming the binary log failed: ${cause.message}`)
          : cause;
      if (!(error instanceof ServerError)) throw error;
      if (!this.#client.isClosed)
        context.log.warn(
          { connection: identity.id },
          `Ended a binary log stream: ${error.message}`,
        );
      return Packets.of([error.packet]);
    }
  }

  /**
   * Ends the binary log stream at the next transaction boundary. A draining gateway normally waits
   * for each session to become idle, but a session that streams the binary log is never idle.
   */
  drain(): void {
    this.#isDraining = true;
    this.#relay?.drain();
  }

  async #stream(packet: Buffer): Promise<void> {
    const request = withOrigin(parseRequest(packet), this.#reported);
    // Roll back first: a transaction that stayed open during the stream would delay every
    // switchover.
    await this.#query(queryPacket('ROLLBACK'));
    const response = await this.#query(queryPacket(READ_PREFERENCES));
    const preferences = preferencesIn(response.payloads());
    const { backend } = await this.#coordinator.stop();
    await backend.quit();
    using consumer = new Consumer(this.#client, request, preferences);
    const relay = new Relay(this.#coordinator.connector, request, consumer);
    this.#relay = relay;
    this.#client.onClose = () => relay.stop();
    if (this.#client.isClosed || this.#isDraining) relay.stop();
    await relay.run();
  }
}
