import type { Member } from '../../common/mysql-client/connections/connections.ts';
import type { Topology } from '../../common/mysql-client/topology/topology.ts';
import { fingerprintOf } from '../../common/mysql/password-fingerprint.ts';
import { coalesced } from '../coalesced.ts';
import { ServerError } from '../errors.ts';
import type { Account } from '../members/backend.ts';
import { CHECK_FINGERPRINT, READ_PASSWORDS } from '../procedures/sessions.ts';
import { ERRNO } from '../protocol/constants.ts';
import { accessDenied } from './authenticator.ts';

const QUERY = { deadlineMs: 1000 };
/**
 * The minimum interval at which the gateway rereads an account's password settings. Without this
 * limit, a client that reconnects for each request would cause an extra query each time. The limit
 * does not apply to accounts with FAILED_LOGIN_ATTEMPTS.
 */
const REFRESH_MS = 1000;
/**
 * The number of credentials cached per account. A session can still use a credential that was
 * evicted from the cache.
 */
const KEPT = 4;

/** An account's password settings on one member. */
interface Passwords {
  /** Whether the account has `FAILED_LOGIN_ATTEMPTS`. */
  readonly canBeLocked: boolean;
  /**
   * Fingerprints of the primary password and of any secondary password (RETAIN CURRENT PASSWORD).
   * Each `ALTER USER … IDENTIFIED BY` creates a new fingerprint.
   */
  readonly fingerprints: readonly string[];
}

/**
 * Reads an account's password settings from a member. Never rejects.
 * @returns undefined if the query fails or the member lacks the account
 */
async function readPasswords(
  topology: Topology,
  member: string,
  user: Buffer,
): Promise<Passwords | undefined> {
  const result = await [topology.primary()?.pool, ...topology.lastResort()]
    .find((pool) => pool?.member.name === member)
    ?.run(`CALL ${READ_PASSWORDS}(?)`, [user.toString()], QUERY)
    .catch(() => undefined);
  const row = result?.sets[0]?.[0];
  if (row === undefined) return undefined;
  return {
    canBeLocked: Number(row['canBeLocked']) === 1,
    fingerprints: [row['latest'], row['retained']].filter((one) => typeof one === 'string'),
  };
}

/**
 * A client's password, which the gateway reuses to reconnect the client's sessions. After the
 * account's password changes, those reconnects would fail, and FAILED_LOGIN_ATTEMPTS could lock the
 * account. This class prevents that lockout.
 */
export class Credential {
  readonly account: Account;
  readonly #topology: Topology;
  /**
   * `#readers` holds the functions that query the account's password settings. `#trials` holds the
   * login attempts in flight. Both are keyed by member name.
   */
  readonly #readers = new Map<string, () => Promise<Passwords | undefined>>();
  readonly #trials = new Map<string, Promise<unknown>>();
  /**
   * Whether a member accepted the password, keyed by member name and the account's fingerprints.
   */
  readonly #verdicts = new Map<string, boolean>();
  /**
   * The fingerprint of the account's newest password at the time of the client's login. An account
   * can also have an older, secondary password (RETAIN CURRENT PASSWORD), so the client did not
   * necessarily use the password with this fingerprint.
   */
  #fingerprint: string | undefined;
  #slowHash: Promise<string> | undefined;
  #canBeLocked = true;
  #refreshedAt = -Infinity;
  /** The last known result of a login, and the account's fingerprints at that time. */
  #known: { readonly fingerprints: string; readonly isRefused: boolean } | undefined;

  constructor(topology: Topology, account: Account) {
    this.#topology = topology;
    this.account = account;
  }

  /**
   * Records that a member has accepted the password in a login that the client initiated. Never
   * throws.
   */
  async accepted(member: Member): Promise<void> {
    this.#verdicts.clear();
    if (!this.#canBeLocked && performance.now() - this.#refreshedAt < REFRESH_MS) return;
    this.#refreshedAt = performance.now();
    const fingerprints = (await this.#read(member))?.fingerprints;
    this.#known = fingerprints && { fingerprints: fingerprints.join(), isRefused: false };
    if (fingerprints?.includes(this.#fingerprint ?? '') === false)
      [this.#fingerprint] = fingerprints;
  }

  /**
   * Runs a login that the gateway initiates, such as a reconnect. Two rules protect an account with
   * FAILED_LOGIN_ATTEMPTS from a lockout. A password that is known to have been replaced is never
   * sent. An unverified password is tried by only one session, while the other sessions wait for
   * the result.
   * @throws ServerError if the password is known to be wrong, or any error of `logIn`
   */
  async guard(member: Member, logIn: () => Promise<void>): Promise<void> {
    const fingerprints = (await this.#read(member))?.fingerprints;
    if (!this.#canBeLocked) return logIn();
    if (this.#isReplacedIn(fingerprints)) throw accessDenied(this.account.user);
    const key = [member.name, ...(fingerprints ?? [])].join();
    while (this.#trials.has(member.name)) await this.#trials.get(member.name);
    const isAccepted = this.#verdicts.get(key);
    if (isAccepted === false) throw accessDenied(this.account.user);
    if (isAccepted === true && fingerprints !== undefined) return logIn();
    return this.#try(member, key, logIn);
  }

  /**
   * Whether a login with this password would be refused now. It logs in only if the account's
   * passwords have changed since the last login, and never if a failure could lock the account.
   * @param tryLogin logs in, and returns the same as this method
   * @returns undefined if that is unknown. Never rejects.
   */
  async isRefused(
    member: Member,
    tryLogin: () => Promise<boolean | undefined>,
  ): Promise<boolean | undefined> {
    const passwords = await this.#read(member);
    if (this.#canBeLocked) return passwords && this.#isReplacedIn(passwords.fingerprints);
    const fingerprints = passwords?.fingerprints.join();
    if (fingerprints !== undefined && this.#known?.fingerprints === fingerprints)
      return this.#known.isRefused;
    const isRefused = await tryLogin();
    if (fingerprints !== undefined && isRefused !== undefined)
      this.#known = { fingerprints, isRefused };
    return isRefused;
  }

  /** Whether the account has two passwords, and this one is not known to be the newer. Never rejects. */
  async mayBeOld(): Promise<boolean> {
    const pool = this.#topology.primary()?.pool;
    const passwords = pool && (await this.#read(pool.member));
    if (passwords?.fingerprints.length === 1) return false;
    const user = this.account.user.toString();
    const fingerprint = await (this.#slowHash ??= fingerprintOf(user, this.account.password));
    const result = await pool
      ?.run(`CALL ${CHECK_FINGERPRINT}(?, ?)`, [user, fingerprint], QUERY)
      .catch(() => undefined);
    return Number(result?.sets[0]?.[0]?.['isNewest']) !== 1;
  }

  #isReplacedIn(fingerprints: readonly string[] | undefined): boolean {
    return this.#fingerprint !== undefined && fingerprints?.includes(this.#fingerprint) === false;
  }

  async #try({ name }: Member, key: string, logIn: () => Promise<void>): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#trials.set(name, promise);
    try {
      await logIn();
      this.#verdicts.set(key, true);
    } catch (error) {
      if (error instanceof ServerError && error.errno === ERRNO.accessDenied)
        this.#verdicts.set(key, false);
      throw error;
    } finally {
      this.#trials.delete(name);
      resolve();
    }
  }

  async #read({ name }: Member): Promise<Passwords | undefined> {
    const read =
      this.#readers.get(name) ??
      coalesced(() => readPasswords(this.#topology, name, this.account.user));
    this.#readers.set(name, read);
    // Retry once, because the failover may have closed the pooled connection.
    const passwords = (await read()) ?? (this.#canBeLocked ? await read() : undefined);
    this.#canBeLocked = passwords?.canBeLocked ?? this.#canBeLocked;
    return passwords;
  }
}

/** The passwords that the members of a shard have accepted. */
export class Credentials {
  readonly #topology: Topology;
  readonly #byUser = new Map<string, readonly Credential[]>();

  constructor(topology: Topology) {
    this.#topology = topology;
  }

  /** Returns the credential that all sessions with this user name and password share. */
  of(account: Account): Credential {
    const user = account.user.toString('latin1');
    const known = this.#byUser.get(user) ?? [];
    const found = known.find((one) => one.account.password.equals(account.password));
    if (found !== undefined) return found;
    const credential = new Credential(this.#topology, account);
    this.#byUser.set(user, [credential, ...known].slice(0, KEPT));
    return credential;
  }
}
