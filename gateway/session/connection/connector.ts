import { setTimeout as sleep } from 'node:timers/promises';
import { between, Deadline, unlessAborted } from '../../../common/mysql-client/async.ts';
import type { Member } from '../../../common/mysql-client/connections/connections.ts';
import type { Primary } from '../../../common/mysql-client/topology/topology.ts';
import { ConnectionLost, ServerError, SessionEnded } from '../../errors.ts';
import type { Credential } from '../../login/credentials.ts';
import { PRIORITY, type Priority } from '../../login/queue.ts';
import { Backend, type BackendLogin } from '../../members/backend.ts';
import { isOutageReplica } from '../../members/outage-reads.ts';
import { errnoOf, isReplaced, untilChange } from '../../members/primary.ts';
import { sourceOf } from '../../members/standby.ts';
import { ADMIT } from '../../procedures/index.ts';
import { ERRNO } from '../../protocol/constants.ts';
import { DEFAULT_COLLATION } from '../../protocol/handshake.ts';
import type { Context } from '../context.ts';
import { Link } from './link.ts';
import { ConnectionSetup, type Identity } from './setup.ts';

const RETRY_MS = 20;
const MAX_BACKOFF_MS = 1000;
/**
 * The timeout of one connection attempt. It is needed because a frozen member accepts connections
 * but never responds.
 */
const ATTEMPT_MS = 10_000;
const PROBE_MS = 2000;

/**
 * Errors after which a connection attempt is retried. They mean that the member is going offline,
 * or that the gateway's stored procedures are still being installed or replicated.
 */
const TRANSIENT = new Set<number>([
  ERRNO.serverShutdown,
  ERRNO.offlineMode,
  ERRNO.interrupted,
  ERRNO.noSuchProcedure,
  ERRNO.procedureAccessDenied,
]);

/**
 * The errors for an exceeded connection limit. A client's first login fails with such an error, but
 * a session that is reconnecting retries.
 */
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

/** Opens the connections to MySQL members on behalf of one client. */
export class Connector {
  /** The optional capability flags that the client has chosen. COM_SET_OPTION changes them. */
  choices: number;
  /** Whether the client is still connected. If not, no further login is attempted. */
  hasClient: () => boolean = () => true;
  readonly identity: Identity;
  readonly context: Context;
  readonly #setup: ConnectionSetup;
  /**
   * The client's credential, set once a member has accepted the client's login. All later logins,
   * as after a failover, are made by the gateway on the client's behalf.
   */
  #credential: Credential | undefined;
  #hasConnected = false;
  #wasReset = false;

  constructor(context: Context, identity: Identity, choices: number) {
    this.context = context;
    this.identity = identity;
    this.choices = choices;
    this.#setup = new ConnectionSetup(context, identity);
  }

  /** Shared by the sessions with the same account and password. Undefined before the login. */
  get credential(): Credential | undefined {
    return this.#credential;
  }

  /**
   * Whether the primary would refuse the client's password now. See {@link Credential.isRefused}.
   */
  async isPasswordRefused(): Promise<boolean | undefined> {
    const member = this.context.topology.primary()?.pool.member;
    if (member === undefined) return undefined;
    // The error varies: for a dropped account, MySQL 8.4 can report a missing plugin.
    return this.#credential?.isRefused(member, () =>
      this.visit(member, () => Promise.resolve(false), { timeoutMs: PROBE_MS }).catch(
        (error: unknown) => (this.#mayRetry(error) ? undefined : true),
      ),
    );
  }

  /** The session's initial collation. */
  get collation(): number {
    return this.#wasReset ? DEFAULT_COLLATION : this.identity.account.collation;
  }

  /**
   * Waits until a suitable member is available, and logs in to it.
   * @param priority the login's priority in the queue of logins for that member
   * @throws ServerError if the login is refused
   * @throws SessionEnded if no member is available within `holdMs`
   */
  async open<T>(
    schema: Buffer,
    finish: Finish<T>,
    priority: Priority = () => PRIORITY.login,
  ): Promise<T> {
    const { holdMs, metrics, topology, loginsOn } = this.context;
    using hold = new Deadline(
      holdMs,
      () => new SessionEnded(this.context.whyNoPrimary(), 'hold_timeout'),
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

  /**
   * Resets the connection to the member without logging in again. If that connection is lost, opens
   * a new one.
   * @throws the same errors as {@link open}
   */
  async reset<T>(link: Link, schema: Buffer, finish: Finish<T>): Promise<T> {
    const { backend, primary } = link;
    this.#wasReset = true;
    try {
      if (link.entry.isPasswordExpired) await this.admit(primary);
      return await this.#attempt(link, () => backend.reset(), finish);
    } catch (error) {
      if (!isTransient(error)) throw error;
      return await this.open(schema, finish, () => PRIORITY.session);
    }
  }

  /**
   * Runs `work` on a short-lived connection that logs in with the client's account.
   * @throws ServerError, ConnectionLost
   */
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

  /**
   * Tries to log in to a member, to test whether the member still serves clients. If a session has
   * lost its connection to a member that still serves, that connection was closed on purpose and
   * not by a failure.
   */
  isServing(member: Member): Promise<boolean> {
    return this.visit(member, () => Promise.resolve(true), { timeoutMs: PROBE_MS }).catch(
      (error: unknown) => !isTransient(error),
    );
  }

  /**
   * Logs in to a member with the client's account. Always use this method for that, because it
   * keeps the gateway's reconnects from locking the account through FAILED_LOGIN_ATTEMPTS.
   * @throws the same errors as {@link Backend.logIn}
   */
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
   * Waits for a primary. If there is none, a session on the gateway's read-only port gets a replica
   * instead, provided that the replica's data is recent enough.
   * @throws the signal's reason
   */
  async #waitForPrimary(signal: AbortSignal): Promise<Primary> {
    const { topology, replicas } = this.context;
    const { isReadOnly, isSite = false } = this.identity;
    if (!isReadOnly) return topology.waitForPrimary(signal);
    for (;;) {
      if (!isSite) await replicas.use();
      signal.throwIfAborted();
      const primary =
        topology.primary() ?? (isSite ? sourceOf(topology) : replicas.outageReplicas.next());
      if (primary !== undefined) return primary;
      await sleep(RETRY_MS);
    }
  }

  /**
   * Called after waiting in the login queue. Throws if the client has disconnected, or if the
   * chosen member can no longer be used.
   */
  #throwIfObsolete({ epoch, pool }: Primary, member: Member): void {
    const { topology, replicas } = this.context;
    const isUsable = member === pool.member || replicas.has(member);
    if (!this.hasClient()) throw new SessionEnded('the client has left');
    if (!isUsable || isReplaced(topology, epoch)) throw new ConnectionLost();
  }

  /**
   * Prepares to retry a failed connection attempt.
   * @throws `error` if a retry cannot succeed
   */
  async #beforeRetry(error: unknown, primary: Primary): Promise<void> {
    const errno = error instanceof ServerError ? error.errno : 0;
    if (errno === ERRNO.procedureAccessDenied) await this.admit(primary);
    else if (!this.#mayRetry(error)) throw error;
  }

  #mayRetry(error: unknown): boolean {
    const isFull = error instanceof ServerError && FULL.has(error.errno);
    return isTransient(error) || (this.#hasConnected && isFull);
  }

  /**
   * Chooses the member to connect to: the primary or, for a read-only session, preferably a
   * replica.
   * @throws ConnectionLost if the caller should retry
   * @throws ServerError
   */
  async #choose(primary: Primary): Promise<Member> {
    const { replicas, tags, tickets } = this.context;
    if (!this.identity.isReadOnly) {
      // Wait here rather than during the login, which has a timeout and a place in the queue.
      await this.#confirmLogin(primary);
      // These calls open the gateway's own connection to the primary. Make them first, before
      // client sessions can use up `max_connections`.
      await Promise.all([tickets.signerFor(primary), tags.poolFor(primary)]);
      return primary.pool.member;
    }
    if (isOutageReplica(primary) || this.identity.isSite === true) return primary.pool.member;
    // Acquire this gateway's lease on the primary, so that its read-only sessions are also killed
    // if the gateway dies. Do so in the background, because a read-only session can start without
    // the lease.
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
    // The client sent COM_RESET_CONNECTION earlier, so send it on this new connection too. A reset
    // discards some settings from the login, such as the collation and, in MySQL 8.4, IGNORE_SPACE.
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
      await this.#confirmLogin(primary);
      if (backend.isClosed) throw new ConnectionLost();
      const result = await finish(new Link(backend, entry, primary));
      this.#setup.releaseEarlier();
      this.#hasConnected = true;
      return result;
    } catch (error) {
      backend.destroy();
      if (error instanceof ServerError && !isTransient(error)) await this.#confirmLogin(primary);
      throw error;
    } finally {
      clearTimeout(timer);
      stopWatching();
    }
  }

  /** The outcome of a client's own login depends on the primary's accounts and databases. */
  #confirmLogin(primary: Primary): Promise<void> | undefined {
    if (this.#hasConnected || this.identity.isReadOnly) return undefined;
    return this.context.guard.confirm(primary, true);
  }

  /**
   * Grants the client's account the privilege to call the gateway's stored procedures. The member
   * must already have verified the account's password.
   */
  async admit(primary: Primary): Promise<void> {
    if (isOutageReplica(primary)) return sleep(10 * RETRY_MS);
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
