import { setTimeout as sleep } from 'node:timers/promises';
import { between, Deadline, unlessAborted } from '../../../mysql-client/async.ts';
import type { Member } from '../../../mysql-client/connections.ts';
import type { Primary } from '../../../mysql-client/topology.ts';
import { Backend, type BackendLogin } from '../../backend.ts';
import { ConnectionLost, ServerError, SessionEnded } from '../../errors.ts';
import type { Credential } from '../../login/credentials.ts';
import { PRIORITY, type Priority } from '../../login/queue.ts';
import { errnoOf, isReplaced, untilChange } from '../../primary.ts';
import { ADMIT } from '../../procedures/index.ts';
import { ERRNO } from '../../protocol/constants.ts';
import { DEFAULT_COLLATION } from '../../protocol/handshake.ts';
import { isStandIn } from '../../stand-ins.ts';
import type { Context } from '../context.ts';
import { Link } from './link.ts';
import { ConnectionSetup, type Identity } from './setup.ts';

const RETRY_MS = 20;
const MAX_BACKOFF_MS = 1000;
/** The timeout of one attempt. A frozen member accepts connections but never responds. */
const ATTEMPT_MS = 10_000;
const PROBE_MS = 2000;

/**
 * Errors to retry: the member is going offline, or the procedures are still being installed or
 * replicated.
 */
const TRANSIENT = new Set<number>([
  ERRNO.serverShutdown,
  ERRNO.offlineMode,
  ERRNO.interrupted,
  ERRNO.noSuchProcedure,
  ERRNO.procedureAccessDenied,
]);

/** Connection limit errors. A new login fails with them, but an existing session retries. */
const FULL = new Set<number>([
  ERRNO.tooManyConnections,
  ERRNO.tooManyUserConnections,
  ERRNO.userLimitReached,
]);

export const isTransient = (error: unknown): boolean =>
  error instanceof ConnectionLost || (error instanceof ServerError && TRANSIENT.has(error.errno));

/** The last step of a connection attempt. After ConnectionLost, the whole attempt is retried. */
type Finish<T> = (link: Link) => Promise<T> | T;

interface Visit {
  readonly timeoutMs?: number;
  readonly schema?: Buffer;
}

/** Opens the connections of one logged-in client. */
export class Connector {
  /** The optional capability flags that the client has chosen. COM_SET_OPTION changes them. */
  choices: number;
  /** Whether the client is still connected. If not, no further login is attempted. */
  hasClient: () => boolean = () => true;
  readonly identity: Identity;
  readonly context: Context;
  readonly #setup: ConnectionSetup;
  /** Set once a member has accepted the client's login. The gateway initiates all later logins. */
  #credential: Credential | undefined;
  #hasConnected = false;
  #wasReset = false;

  constructor(context: Context, identity: Identity, choices: number) {
    this.context = context;
    this.identity = identity;
    this.choices = choices;
    this.#setup = new ConnectionSetup(context, identity);
  }

  /** The session's initial collation. */
  get collation(): number {
    return this.#wasReset ? DEFAULT_COLLATION : this.identity.account.collation;
  }

  /**
   * Waits for a member and logs in there.
   * @param priority in the member's queue of logins
   * @throws ServerError when the login is refused; SessionEnded after the hold time
   */
  async open<T>(
    schema: Buffer,
    finish: Finish<T>,
    priority: Priority = () => PRIORITY.login,
  ): Promise<T> {
    const { holdMs, metrics, topology, loginsOn } = this.context;
    using hold = new Deadline(
      holdMs,
      () => new SessionEnded(`no primary within ${holdMs / 1000} s`, 'hold_timeout'),
    );
    metrics.held.inc();
    try {
      for (let backoffMs = RETRY_MS; ; backoffMs = Math.min(2 * backoffMs, MAX_BACKOFF_MS)) {
        const primary = await this.#waitForPrimary(hold.signal);
        try {
          const member = await unlessAborted(this.#choose(primary), hold.signal);
          using _ = await loginsOn(member).enter(priority, hold.signal);
          this.#throwIfObsolete(primary, member);
          const backend = new Backend(member);
          return await this.#attempt(
            { backend, primary },
            () => this.#logIn(backend, schema),
            finish,
          );
        } catch (error) {
          await this.#beforeRetry(error, primary);
        }
        if (isReplaced(topology, primary.epoch)) backoffMs = RETRY_MS;
        else await untilChange(topology, between([backoffMs / 2, backoffMs]));
      }
    } finally {
      metrics.held.dec();
    }
  }

  /** Resets a connection, which needs no login, or replaces one that is lost. @throws as {@link open} */
  async reset<T>(link: Link, schema: Buffer, finish: Finish<T>): Promise<T> {
    const { backend, primary } = link;
    this.#wasReset = true;
    try {
      if (link.entry.isPasswordExpired) await this.#admit(primary);
      return await this.#attempt(link, () => backend.reset(), finish);
    } catch (error) {
      if (!isTransient(error)) throw error;
      return await this.open(schema, finish, () => PRIORITY.session);
    }
  }

  /** Uses a short-lived connection of the account. @throws ServerError, ConnectionLost */
  async visit<T>(
    member: Member,
    work: (backend: Backend) => Promise<T>,
    { timeoutMs = ATTEMPT_MS, schema = Buffer.alloc(0) }: Visit = {},
  ): Promise<T> {
    const backend = new Backend(member);
    const timer = setTimeout(() => backend.destroy(), timeoutMs);
    try {
      await this.#logIn(backend, schema);
      return await work(backend);
    } finally {
      await backend.quit();
      clearTimeout(timer);
    }
  }

  /** Whether a member still serves clients, in which case it closed the connection on purpose. */
  isServing(member: Member): Promise<boolean> {
    return this.visit(member, () => Promise.resolve(true), { timeoutMs: PROBE_MS }).catch(
      (error: unknown) => !isTransient(error),
    );
  }

  /** Every login with the client's account goes through here. @throws as {@link Backend.logIn} */
  async authenticate(backend: Backend, login: BackendLogin): Promise<void> {
    if (this.#credential !== undefined)
      return this.#credential.guard(backend.member, () => backend.logIn(login));
    await backend.logIn(login);
    this.#credential = this.context.credentials.of(login.account);
    return this.#credential.accepted(backend.member);
  }

  /** Returns the session's GTID tags to their pool. See {@link ConnectionSetup.release}. */
  release(commits?: number): void {
    this.#setup.release(commits);
  }

  /**
   * Waits for a primary. While there is none, a read-port session accepts a recent enough replica
   * in its place.
   * @throws the signal's reason
   */
  async #waitForPrimary(signal: AbortSignal): Promise<Primary> {
    const { topology, replicas } = this.context;
    if (!this.identity.isReadOnly) return topology.waitForPrimary(signal);
    for (;;) {
      await replicas.use();
      signal.throwIfAborted();
      const primary = topology.primary() ?? replicas.standIns.next();
      if (primary !== undefined) return primary;
      await sleep(RETRY_MS);
    }
  }

  /**
   * Checks that the client and the chosen member are still there after the wait in the login queue.
   */
  #throwIfObsolete({ epoch, pool }: Primary, member: Member): void {
    const { topology, replicas } = this.context;
    const isUsable = member === pool.member || replicas.has(member);
    if (!this.hasClient()) throw new SessionEnded('the client has left');
    if (!isUsable || isReplaced(topology, epoch)) throw new ConnectionLost();
  }

  /** @throws the error, unless another attempt may succeed */
  async #beforeRetry(error: unknown, primary: Primary): Promise<void> {
    const errno = error instanceof ServerError ? error.errno : 0;
    if (errno === ERRNO.procedureAccessDenied) await this.#admit(primary);
    else if (!isTransient(error) && !(this.#hasConnected && FULL.has(errno))) throw error;
  }

  /** @throws ConnectionLost if the caller should retry; ServerError */
  async #choose(primary: Primary): Promise<Member> {
    const { replicas, tags, tickets } = this.context;
    if (!this.identity.isReadOnly) {
      // This opens the gateway's own connection before its clients can use up `max_connections`.
      await Promise.all([tickets.signerFor(primary), tags.poolFor(primary)]);
      return primary.pool.member;
    }
    if (isStandIn(primary)) return primary.pool.member;
    // Acquire the gateway's lease in the background, so that its readers are also killed if the
    // gateway is lost. They need not wait for it.
    tags.poolFor(primary).catch(() => undefined);
    while (!replicas.exist && replicas.areExpected) await sleep(RETRY_MS);
    return replicas.next() ?? primary.pool.member;
  }

  async #logIn(backend: Backend, schema: Buffer): Promise<void> {
    const account = { ...this.identity.account, collation: this.collation };
    await this.authenticate(backend, {
      account,
      choices: this.choices,
      schema,
      ca: this.context.ca,
    });
    // Repeat the client's earlier COM_RESET_CONNECTION, because it discards settings that a login
    // makes, such as the collation and, in MySQL 8.4, IGNORE_SPACE.
    if (this.#wasReset) await backend.reset();
  }

  async #attempt<T>(
    { backend, primary }: Pick<Link, 'backend' | 'primary'>,
    begin: () => Promise<void>,
    finish: Finish<T>,
  ): Promise<T> {
    const { topology, replicas } = this.context;
    using _ = this.identity.isReadOnly
      ? replicas.watch(
          () => backend.member,
          () => backend.destroy(),
        )
      : undefined;
    const timer = setTimeout(() => backend.destroy(), ATTEMPT_MS);
    const leaveIfReplaced = (): void => {
      if (isReplaced(topology, primary.epoch)) backend.destroy();
    };
    const stopWatching = topology.onChange(leaveIfReplaced);
    leaveIfReplaced();
    try {
      await begin();
      const entry = await this.#setup.enter(backend, primary);
      const result = await finish(new Link(backend, entry, primary));
      this.#setup.releaseEarlier();
      this.#hasConnected = true;
      return result;
    } catch (error) {
      backend.destroy();
      throw error;
    } finally {
      clearTimeout(timer);
      stopWatching();
    }
  }

  /** Grants the gateway's procedures to an account whose password the member has verified. */
  async #admit(primary: Primary): Promise<void> {
    if (isStandIn(primary)) return sleep(10 * RETRY_MS);
    const user = this.identity.account.user.toString();
    try {
      await primary.writes.run(`CALL ${ADMIT}(?)`, [user], { deadlineMs: ATTEMPT_MS });
    } catch (error) {
      const errno = errnoOf(error);
      if (errno === ERRNO.noSuchAccountToGrant)
        this.#setup.refuse("it has no account for the host '%'");
      this.context.log.warn({ user, errno }, 'Granting the gateway procedures failed; retrying');
      await sleep(10 * RETRY_MS);
    }
  }
}
