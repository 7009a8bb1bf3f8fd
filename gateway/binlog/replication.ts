import { ProtocolError } from '../../common/errors/protocol-error.ts';
import { ServerError } from '../errors.ts';
import { ERRNO, STATUS } from '../protocol/constants.ts';
import { eofPacket, errorPacket, Packets, queryPacket } from '../protocol/packets.ts';
import type { Wire } from '../protocol/wire.ts';
import type { RecoveryCoordinator } from '../session/recovery/coordinator.ts';
import { relayClone } from './clone.ts';
import { Consumer } from './consumer.ts';
import { reportedIn, withOrigin, type Reported } from './positions.ts';
import { preferencesIn, READ_PREFERENCES } from './preferences.ts';
import { refusal } from './refusal.ts';
import { Relay } from './relay.ts';
import { parseRequest } from './request.ts';

/** Runs a COM_QUERY in the client's session. */
type Query = (packet: Buffer) => Promise<Packets>;

const NO_DONOR = errorPacket(
  ERRNO.readOnly,
  'HY000',
  "CLONE needs the primary as its donor. Connect to the active site's write port",
);

/** Turns a session into a binary log stream, or into a connection of a CLONE. */
export class Replication {
  readonly #coordinator: RecoveryCoordinator;
  readonly #client: Wire;
  readonly #query: Query;
  #reported: Reported | undefined;
  #relay: Relay | undefined;
  #donor: Wire | undefined;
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
   * Serves COM_CLONE, after which a connection runs no SQL.
   * @throws the same errors as {@link relayClone}
   */
  async clone(): Promise<Packets> {
    await this.#query(queryPacket('ROLLBACK'));
    const { backend, isOnPrimary } = await this.#coordinator.stop();
    if (!isOnPrimary) return Packets.of([NO_DONOR]);
    this.#donor = backend;
    if (!this.#isDraining) await relayClone(backend, this.#client);
    return Packets.NONE;
  }

  /**
   * Ends a CLONE at once, and a binary log stream at the next transaction boundary. A draining
   * gateway normally waits for each session to become idle, but these sessions never are.
   */
  drain(): void {
    this.#isDraining = true;
    this.#relay?.drain();
    this.#donor?.destroy();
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
