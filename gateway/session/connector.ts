import { setTimeout as sleep } from 'node:timers/promises';
import { Deadline } from '../../mysql-client/async.ts';
import type { Primary } from '../../mysql-client/topology.ts';
import { Backend, type Account } from '../backend.ts';
import { ConnectionLost, ServerError, SessionEnded } from '../errors.ts';
import { accessDenied } from '../login/authenticator.ts';
import { ADMIT, ENTER } from '../procedures.ts';
import { ERRNO } from '../protocol/constants.ts';
import { queryPacket } from '../protocol/packets.ts';
import { firstRow } from '../protocol/response.ts';
import type { Context } from './context.ts';
import { countCommits, Link, type Entry } from './link.ts';

const RETRY_MS = 20;
/** For one attempt. A frozen member accepts connections and never responds. */
const ATTEMPT_MS = 10_000;

/** The member is leaving, or the procedures are still being installed or replicated. */
const TRANSIENT = new Set<number>([
  ERRNO.serverShutdown,
  ERRNO.offlineMode,
  ERRNO.interrupted,
  ERRNO.noSuchProcedure,
  ERRNO.procedureAccessDenied,
]);

const TRACK = `SET session_track_system_variables = '*', session_track_state_change = ON,
  session_track_schema = ON, session_track_gtids = OWN_GTID,
  session_track_transaction_info = CHARACTERISTICS, completion_type = NO_CHAIN`;

/** Any gateway finds the session of a connection ID by this lock, for `KILL`. */
export const sessionLock = (id: number): string => `'holdfast.session.${id}'`;

/** Who a session is. */
export interface Identity {
  readonly id: number;
  readonly isReadOnly: boolean;
  readonly account: Account;
}

/** Opens the connections of one logged-in client. */
export class Connector {
  /** The client's choice of capabilities. COM_SET_OPTION changes it. */
  choices: number;
  readonly identity: Identity;
  readonly context: Context;
  #slot: number | undefined;

  constructor(context: Context, identity: Identity, choices: number) {
    [this.context, this.identity, this.choices] = [context, identity, choices];
  }

  /**
   * Waits for a member and logs in there.
   * @param finish continues the attempt; it is repeated after ConnectionLost
   * @throws ServerError when the login is refused; SessionEnded after the hold time
   */
  async open<T>(schema: Buffer, finish: (link: Link) => Promise<T> | T): Promise<T> {
    const { topology, holdMs, metrics } = this.context;
    using hold = new Deadline(
      holdMs,
      () => new SessionEnded(`no primary within ${holdMs / 1000} s`, 'hold_timeout'),
    );
    metrics.held.inc();
    try {
      for (;;) {
        const primary = await topology.waitForPrimary(hold.signal);
        const result = await this.#attempt(primary, schema, finish);
        if (result !== undefined) return result.value;
        await sleep(RETRY_MS);
      }
    } finally {
      metrics.held.dec();
    }
  }

  /** Prepares a connection that is new or was reset. @throws ServerError, ConnectionLost */
  async enter(backend: Backend, primary: Primary): Promise<Link> {
    const { id, isReadOnly } = this.identity;
    const entry = await this.#call(backend, primary);
    const own = [
      `DO GET_LOCK(${sessionLock(id)}, 0)`,
      TRACK,
      ...(isReadOnly ? ['SET SESSION TRANSACTION READ ONLY'] : []),
    ];
    backend.send(own.map(queryPacket));
    for (const _ of own) await backend.succeeded();
    return new Link(backend, entry, primary, await countCommits(backend, entry));
  }

  release(): void {
    if (this.#slot !== undefined)
      this.context.slots.release(this.identity.account.user, this.#slot);
    this.#slot = undefined;
  }

  /** @returns undefined: try again */
  async #attempt<T>(
    primary: Primary,
    schema: Buffer,
    finish: (link: Link) => Promise<T> | T,
  ): Promise<{ readonly value: T } | undefined> {
    const { topology, replicas, ca } = this.context;
    const { account, isReadOnly } = this.identity;
    const backend = new Backend((isReadOnly ? replicas.next() : undefined) ?? primary.pool.member);
    const timer = setTimeout(() => backend.destroy(), ATTEMPT_MS);
    const stopWatching = topology.onChange(() => {
      if ((topology.primary()?.epoch ?? 0) > primary.epoch) backend.destroy();
    });
    try {
      await backend.logIn({ account, choices: this.choices, schema, ca });
      const link = await this.enter(backend, primary);
      return { value: await finish(link) };
    } catch (error) {
      backend.destroy();
      const errno = error instanceof ServerError ? error.errno : 0;
      if (errno === ERRNO.procedureAccessDenied) await this.#admit(primary);
      if (error instanceof ConnectionLost || TRANSIENT.has(errno)) return undefined;
      throw error;
    } finally {
      clearTimeout(timer);
      stopWatching();
    }
  }

  async #call(backend: Backend, primary: Primary): Promise<Entry> {
    const { index, slots } = this.context;
    const { account, isReadOnly } = this.identity;
    for (;;) {
      if (!isReadOnly) this.#slot ??= slots.take(account.user);
      const slot = this.#slot;
      const name = slot === undefined ? '' : `${index}_${slot}`;
      const [tag = '', epoch, serverUuid = '', isPrimary, hasHosts, needsTls, maxPacket] = firstRow(
        await backend.query(`CALL ${ENTER}('${name}')`),
      );
      if (hasHosts === '1')
        this.#refuse(
          "it is internal, or restricted by host: members see only the gateway's address",
        );
      if (needsTls === '1' && !account.isEncrypted) this.#refuse('it requires TLS');
      if (Number(epoch) < primary.epoch || (!isReadOnly && isPrimary !== '1'))
        throw new ConnectionLost();
      if (slot === undefined || tag !== '')
        return { tag, serverUuid, epoch: Number(epoch), maxPacketBytes: Number(maxPacket) };
      // An earlier session of this slot has not ended on the member yet.
      slots.release(account.user, slot);
      this.#slot = slots.take(account.user, slot + 1);
    }
  }

  /** The member has verified the password, but the account cannot call the procedures yet. */
  async #admit({ writes }: Primary): Promise<void> {
    const user = this.identity.account.user.toString();
    try {
      await writes.run(`CALL ${ADMIT}(?)`, [user], { deadlineMs: ATTEMPT_MS });
    } catch (error) {
      const { errno } = error as { readonly errno?: number };
      if (errno === ERRNO.noSuchAccountToGrant) this.#refuse("it has no account for the host '%'");
      this.context.log.warn({ user, errno }, 'Granting the gateway procedures failed; retrying');
      await sleep(10 * RETRY_MS);
    }
  }

  #refuse(reason: string): never {
    const { user } = this.identity.account;
    this.context.log.warn({ user: user.toString() }, `Refused a user because ${reason}`);
    throw accessDenied(user);
  }
}
