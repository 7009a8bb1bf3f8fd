import { ProtocolError } from '../../common/errors/protocol-error.ts';
import { SITE_USER } from '../../common/mysql/sites.ts';
import { ConnectionLost, ServerError, SessionEnded } from '../errors.ts';
import type { Handshake } from '../login/authenticator.ts';
import { isStandby } from '../members/standby.ts';
import { CLIENT_CHOICES, COM, ERRNO } from '../protocol/constants.ts';
import { parseChangeUser } from '../protocol/handshake.ts';
import { errorPacket, okPacket } from '../protocol/packets.ts';
import { changeOf, TRACKER } from '../protocol/trackers.ts';
import type { Wire } from '../protocol/wire.ts';
import type { Shard } from '../shard.ts';
import { isTunnel } from '../sites/tunnel-server.ts';
import { Commands } from './commands/dispatch.ts';
import { Connector } from './connection/connector.ts';
import type { Link } from './connection/link.ts';
import type { Identity } from './connection/setup.ts';
import type { GatewayContext } from './gateway-context.ts';
import { RecoveryCoordinator } from './recovery/coordinator.ts';
import { SessionState } from './state/state.ts';

/** The timeout for each of the client's steps in a login. */
const LOGIN_MS = 10_000;
/**
 * How long a session must be idle before its connection to the primary is closed ahead of a
 * switchover. A more active session would probably need the connection again immediately.
 */
const RELEASE_AFTER_MS = 1000;

export interface Arrival extends Omit<Identity, 'account'> {
  readonly client: Wire;
  /** The members' MySQL version. */
  readonly version: string;
}

/** A session at one moment, as `listing/` reads it. */
export interface Observed {
  readonly client: Wire;
  readonly shard: number;
  readonly connector: Connector;
  /** Undefined while the login waits for a member. */
  readonly commands: Commands | undefined;
  readonly isIdle: boolean;
  /** The `performance.now()` at which the session became idle, or its command or login began. */
  readonly since: number;
}

/** One client connection, from its greeting to its end. */
export class GatewaySession {
  readonly #gatewayContext: GatewayContext;
  readonly #arrival: Arrival;
  readonly #client: Wire;
  /** The shard of the most recent login. */
  #shard: Shard | undefined;
  #connector: Connector | undefined;
  #commands: Commands | undefined;
  /** The `performance.now()` at which the session began to wait for a command. */
  #idleSince: number | undefined;
  #busySince = performance.now();
  #capabilities = 0;
  #isDraining = false;
  /** See {@link reconnectSoon}. */
  #leaving: Link | undefined;

  constructor(gatewayContext: GatewayContext, arrival: Arrival) {
    [this.#gatewayContext, this.#arrival, this.#client] = [gatewayContext, arrival, arrival.client];
  }

  /** Logs the client in, and serves its commands until the connection ends. Never rejects. */
  async run(): Promise<void> {
    const client = this.#client;
    const { version, id } = this.#arrival;
    const isDraining = (): boolean => this.#isDraining;
    try {
      const handshake = await this.#inTime(
        this.#gatewayContext.authenticator.greet(client, version, id),
      );
      if (isTunnel(handshake))
        return await this.#gatewayContext.router.first.tunnels.accept(client, handshake);
      let commands = await this.#logIn(handshake);
      client.compress(handshake.request.capabilities);
      while (!this.#isDrained() && !commands.isReleased) {
        this.#idleSince = performance.now();
        commands.sqlPacket = undefined;
        if (this.#leaving !== undefined) this.#releaseIfLeaving();
        const packet = await client.readCommand(commands.coordinator.link.entry.maxPacketBytes);
        this.#idleSince = undefined;
        this.#busySince = performance.now();
        if (packet[0] === COM.quit) break;
        let delay: Promise<void> | undefined;
        if (packet[0] === COM.resetConnection) commands = await this.#reset(commands);
        else if (packet[0] === COM.changeUser) {
          const request = parseChangeUser(packet, handshake.request.capabilities);
          commands = await this.#logIn({ ...handshake, request });
        } else delay = commands.coordinator.respond(await commands.serve(packet), isDraining);
        if (delay !== undefined) await delay;
        if (client.isCongested) await client.drained();
      }
    } catch (error) {
      this.#fail(error);
    }
    client.end();
    await this.#leave();
    this.#shard?.remove(this);
  }

  /**
   * Whether this session's connection to the member can be closed without interrupting anything.
   */
  get isQuiet(): boolean {
    return this.#commands?.coordinator.isQuiet ?? true;
  }

  get isReadOnly(): boolean {
    return this.#arrival.isReadOnly;
  }

  /** Undefined until the client has named its account, and after it has disconnected. */
  observe(): Observed | undefined {
    if (this.#shard === undefined || this.#connector === undefined || this.#client.isClosed)
      return undefined;
    return {
      client: this.#client,
      shard: this.#shard.number,
      connector: this.#connector,
      commands: this.#commands,
      isIdle: this.#idleSince !== undefined,
      since: this.#idleSince ?? this.#busySince,
    };
  }

  mustReplayIn(epoch: number): boolean {
    return this.#commands?.coordinator.mustReplayIn(epoch) ?? false;
  }

  /** Leaves a former primary, because a frozen one would never close the connection. */
  follow(): void {
    const coordinator = this.#commands?.coordinator;
    if (coordinator === undefined) return;
    const { link, connector } = coordinator;
    const primary = connector.context.topology.primary();
    if (primary !== undefined) coordinator.follow(primary);
    else if (link.isOnPrimary && isStandby(connector.context.topology)) link.abandon();
  }

  /**
   * Closes an idle session's connection to the primary before a switchover, if the session can
   * continue on another member.
   */
  releaseIfIdle(): void {
    const isIdle = performance.now() - (this.#idleSince ?? Infinity) >= RELEASE_AFTER_MS;
    if (isIdle && this.isQuiet) this.#commands?.coordinator.release();
  }

  /** Replaces the connection to the primary between two transactions, if the session can move. */
  reconnectSoon(): void {
    this.#leaving = this.#commands?.coordinator.link;
    if (this.#idleSince !== undefined) this.#releaseIfLeaving();
  }

  #releaseIfLeaving(): void {
    const coordinator = this.#commands?.coordinator;
    if (coordinator?.link !== this.#leaving) this.#leaving = undefined;
    else if (this.isQuiet) coordinator?.release();
  }

  /**
   * Tells a client that streams the binary log to reconnect, because such a client never
   * disconnects by itself. Neither does the other site's operator.
   */
  endStream(): void {
    this.#commands?.replication.drain();
    this.#isDraining ||= this.#connector?.identity.isSite === true;
  }

  /** Closes the connection once it has no statement in flight and no open transaction or cursor. */
  drain(): void {
    this.#isDraining = true;
    this.endStream();
    if (this.#idleSince !== undefined && this.#isDrained()) this.#client.end();
  }

  /** Calls {@link drain} if the client has sent no command for `idleMs`. */
  drainIfIdle(idleMs: number): void {
    if (performance.now() - (this.#idleSince ?? Infinity) >= idleMs) this.drain();
  }

  #isDrained(): boolean {
    const coordinator = this.#commands?.coordinator;
    const isBetween =
      coordinator?.isBetweenTransactions === true && coordinator.link.cursors.size === 0;
    return this.#isDraining && isBetween && !this.#client.hasUnread;
  }

  async #inTime<T>(step: Promise<T>): Promise<T> {
    const timer = setTimeout(() => this.#client.destroy(), LOGIN_MS);
    try {
      return await step;
    } finally {
      clearTimeout(timer);
    }
  }

  async #logIn(handshake: Handshake): Promise<Commands> {
    const { id, isReadOnly: isReadPort } = this.#arrival;
    const { capabilities, schema } = handshake.request;
    this.#capabilities = capabilities;
    await this.#leave();
    const claim = await this.#inTime(
      this.#gatewayContext.authenticator.claim(this.#client, handshake),
    );
    const isSite = !isReadPort && claim.account.user.toString() === SITE_USER;
    const isReadOnly = isReadPort || isSite;
    const identity = { id, isReadOnly, isSite, account: claim.account };
    const shard = await this.#gatewayContext.router.shardOf(claim.account.user);
    this.#shard?.remove(this);
    this.#shard = shard;
    shard.add(this, isReadOnly);
    const connector = new Connector(
      isReadOnly ? shard.readContext : shard.context,
      identity,
      capabilities & CLIENT_CHOICES,
    );
    connector.hasClient = () => !this.#client.isClosed;
    this.#connector = connector;
    const own = Buffer.from(schema);
    const commands = await connector.open(own, (link) => this.#begin(connector, link, own));
    const { tracking, status } = commands.coordinator.recorder.state;
    const changes = own.length > 0 ? [changeOf(TRACKER.schema, own)] : [];
    this.#client.reply([...claim.accept(), ...tracking.ok(status, changes)]);
    return commands;
  }

  async #reset({ coordinator }: Commands): Promise<Commands> {
    const { connector, recorder } = coordinator;
    const { schema } = recorder.state;
    const commands = await connector.reset(await coordinator.stop(), schema, (link) =>
      this.#begin(connector, link, schema),
    );
    this.#client.reply([okPacket(commands.coordinator.recorder.state.status)]);
    return commands;
  }

  /** Creates an empty session state for a member connection that is new or was reset. */
  #begin(connector: Connector, link: Link, schema: Buffer): Commands {
    const state = new SessionState(schema, connector.collation, link.entry, connector.choices);
    const coordinator = new RecoveryCoordinator(connector, this.#client, state, link);
    coordinator.onEnd = (error) => {
      this.#fail(error);
      this.#client.destroy();
    };
    this.#commands = new Commands(coordinator, this.#client, this.#capabilities);
    return this.#commands;
  }

  async #leave(): Promise<void> {
    const link = await this.#commands?.coordinator.stop();
    await link?.backend.quit();
    this.#connector?.release();
    this.#commands = undefined;
    this.#connector = undefined;
  }

  /**
   * Reports the error that ends the session. A client that has logged in gets no error packet,
   * because the client could wrongly conclude that its last statement wrote nothing.
   */
  #fail(error: unknown): void {
    const { log, metrics } = this.#shard?.context ?? this.#gatewayContext;
    const connection = this.#arrival.id;
    if (error instanceof ConnectionLost || this.#client.isClosed) return;
    const isExpected = [ServerError, ProtocolError, SessionEnded].some(
      (kind) => error instanceof kind,
    );
    const { message, stack } = error as Error;
    if (this.#commands !== undefined)
      metrics.closedConnections.inc({
        reason: error instanceof SessionEnded ? error.label : 'other',
      });
    if (!isExpected)
      log.error({ connection, stack }, 'Closed a connection after an internal error');
    else if (this.#commands !== undefined) {
      // Log only the error number, because a member's message can quote a statement.
      const reason =
        error instanceof ServerError ? `restoring it failed with error ${error.errno}` : message;
      log.warn({ connection }, `Closed a connection: ${reason}`);
    } else {
      metrics.refusedLogins.inc();
      const errno = error instanceof ProtocolError ? ERRNO.handshake : ERRNO.unknown;
      const own = errorPacket(errno, '08S01', `The gateway cannot connect: ${message}`);
      this.#client.reply([error instanceof ServerError ? error.packet : own]);
    }
  }
}
