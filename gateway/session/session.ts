import { ConnectionLost, ProtocolError, ServerError, SessionEnded } from '../errors.ts';
import type { Handshake } from '../login/authenticator.ts';
import { CLIENT_CHOICES, COM, ERRNO } from '../protocol/constants.ts';
import { DEFAULT_COLLATION, parseChangeUser } from '../protocol/handshake.ts';
import { errorPacket, okPacket } from '../protocol/packets.ts';
import type { Wire } from '../protocol/wire.ts';
import type { Shard } from '../shard.ts';
import { Commands } from './commands.ts';
import { Connector, type Identity } from './connector.ts';
import type { Context, Reception } from './context.ts';
import { Recoverer } from './recoverer.ts';
import { Runner } from './runner.ts';
import { SessionState } from './state.ts';

/** For the client's part of a login. */
const LOGIN_MS = 10_000;

export interface Arrival extends Omit<Identity, 'account'> {
  readonly client: Wire;
  /** The members' MySQL version. */
  readonly version: string;
}

/** One client connection, from its greeting to its end. */
export class Session {
  readonly #reception: Reception;
  readonly #arrival: Arrival;
  readonly #client: Wire;
  /** That of the last login. */
  #shard: Shard | undefined;
  #commands: Commands | undefined;
  #isIdle = false;
  #isDraining = false;

  constructor(reception: Reception, arrival: Arrival) {
    [this.#reception, this.#arrival, this.#client] = [reception, arrival, arrival.client];
  }

  /** Never rejects. */
  async run(): Promise<void> {
    const client = this.#client;
    const { version, id } = this.#arrival;
    try {
      const handshake = await this.#inTime(
        this.#reception.authenticator.greet(client, version, id),
      );
      let commands = await this.#logIn(handshake);
      while (!this.#isDrained()) {
        this.#isIdle = true;
        const packet = await client.readCommand(commands.recoverer.link.entry.maxPacketBytes);
        this.#isIdle = false;
        if (packet[0] === COM.quit) break;
        if (packet[0] === COM.resetConnection) commands = await this.#reset(commands);
        else if (packet[0] === COM.changeUser) {
          const request = parseChangeUser(packet, handshake.request.capabilities);
          commands = await this.#logIn({ ...handshake, request });
        } else client.reply(await commands.serve(packet));
        if (client.isCongested) await client.drained();
      }
    } catch (error) {
      this.#fail(error);
    }
    client.end();
    await this.#leave();
    this.#shard?.remove(this);
  }

  /** Whether the member can close its connection without interrupting anything. */
  get isQuiet(): boolean {
    return this.#commands?.recoverer.isQuiet ?? true;
  }

  leaveBefore(epoch: number): void {
    this.#commands?.recoverer.leaveBefore(epoch);
  }

  /** Closes the connection once it has no statement in flight and no open transaction. */
  drain(): void {
    this.#isDraining = true;
    if (this.#isIdle && this.#isDrained()) this.#client.end();
  }

  #isDrained(): boolean {
    const isBetween = this.#commands?.recoverer.isBetweenTransactions === true;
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
    const { id, isReadOnly } = this.#arrival;
    const { capabilities, schema } = handshake.request;
    await this.#leave();
    const claim = await this.#inTime(this.#reception.authenticator.claim(this.#client, handshake));
    const identity = { id, isReadOnly, account: claim.account };
    const shard = await this.#reception.router.shardOf(claim.account.user);
    this.#shard?.remove(this);
    this.#shard = shard;
    shard.add(this, isReadOnly);
    const choices = capabilities & CLIENT_CHOICES;
    const commands = await this.#connect(shard.context, identity, choices, schema);
    this.#client.reply([...claim.accept(), okPacket(commands.recoverer.runner.state.status)]);
    return commands;
  }

  /** A new connection to the member is in the same state as one that was reset. */
  async #reset({ recoverer: { connector, runner } }: Commands): Promise<Commands> {
    const { context, identity, choices } = connector;
    await this.#leave();
    const account = { ...identity.account, collation: DEFAULT_COLLATION };
    const commands = await this.#connect(
      context,
      { ...identity, account },
      choices,
      runner.state.schema,
    );
    this.#client.reply([okPacket(commands.recoverer.runner.state.status)]);
    return commands;
  }

  async #connect(
    context: Context,
    identity: Identity,
    choices: number,
    schema: Buffer,
  ): Promise<Commands> {
    const connector = new Connector(context, identity, choices);
    const state = new SessionState(Buffer.from(schema), identity.account.collation);
    try {
      const link = await connector.open(state.schema, async (opened) => {
        // Its move to a replica is optional, and would close it. The last list is recent enough.
        if (identity.isReadOnly && opened.backend.member.name === opened.primary.pool.member.name) {
          const since = { epoch: opened.primary.epoch - 1, beganAt: performance.now() };
          const hazards = await context.programs.reachableBy(opened, since);
          const hazard = hazards.find(({ effect }) => effect === 'leavesState');
          if (hazard !== undefined) state.pinTo(hazard.source);
        }
        // Also resets ROW_COUNT().
        state.status = (await opened.backend.query('DO 0')).status;
        return opened;
      });
      const runner = new Runner(this.#client, state, context.replays);
      const recoverer = new Recoverer(context, connector, runner, link);
      recoverer.onEnd = (error) => {
        this.#fail(error);
        this.#client.destroy();
      };
      this.#commands = new Commands(recoverer);
      this.leaveBefore(context.topology.primary()?.epoch ?? 0);
      return this.#commands;
    } catch (error) {
      connector.release();
      throw error;
    }
  }

  async #leave(): Promise<void> {
    await this.#commands?.recoverer.close();
    this.#commands = undefined;
  }

  /** After a login, a client gets no error packet: it could take that for "nothing was written". */
  #fail(error: unknown): void {
    const { log, metrics } = this.#shard?.context ?? this.#reception;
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
      // A member's message can quote a statement.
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
