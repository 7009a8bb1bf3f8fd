import type { Member } from '../../mysql-client/connections.ts';
import type { Topology } from '../../mysql-client/topology.ts';
import type { Account } from '../backend.ts';
import { coalesced } from '../coalesced.ts';
import { ServerError } from '../errors.ts';
import { READ_PASSWORDS } from '../procedures/sessions.ts';
import { ERRNO } from '../protocol/constants.ts';
import { accessDenied } from './authenticator.ts';

const QUERY = { deadlineMs: 1000 };
/** Clients that connect for each request cause one query in this time. */
const REFRESH_MS = 1000;
/** For each account. A session keeps its own for as long as it lasts. */
const KEPT = 4;

/** An account on a member. */
interface Passwords {
  /** It has `FAILED_LOGIN_ATTEMPTS`. */
  readonly canBeLocked: boolean;
  /** Of its password, and of a retained one. Each `ALTER USER … IDENTIFIED BY` makes a new one. */
  readonly fingerprints: readonly string[];
}

/** Never rejects. @returns undefined if the member does not tell */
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

/** A client's password. It keeps the gateway's own logins from locking the account after a change. */
export class Credential {
  readonly account: Account;
  readonly #topology: Topology;
  /** By member. */
  readonly #readers = new Map<string, () => Promise<Passwords | undefined>>();
  readonly #trials = new Map<string, Promise<unknown>>();
  /** Whether a member accepted the password, by its name and the fingerprints that it had. */
  readonly #verdicts = new Map<string, boolean>();
  /** The account's latest one when a client logged in. It is wrong if the client used the retained password. */
  #fingerprint: string | undefined;
  #canBeLocked = true;
  #refreshedAt = -Infinity;

  constructor(topology: Topology, account: Account) {
    this.#topology = topology;
    this.account = account;
  }

  /** A member has accepted a client's own login. Never rejects. */
  async accepted(member: Member): Promise<void> {
    this.#verdicts.clear();
    if (!this.#canBeLocked && performance.now() - this.#refreshedAt < REFRESH_MS) return;
    this.#refreshedAt = performance.now();
    const fingerprints = (await this.#read(member))?.fingerprints;
    if (fingerprints?.includes(this.#fingerprint ?? '') === false)
      [this.#fingerprint] = fingerprints;
  }

  /**
   * Runs a login of the gateway's own. For an account that can be locked, it sends no password that is
   * known to be replaced, and one session tries any other on behalf of all.
   * @throws ServerError, or as `logIn`
   */
  async guard(member: Member, logIn: () => Promise<void>): Promise<void> {
    const fingerprints = (await this.#read(member))?.fingerprints;
    if (!this.#canBeLocked) return logIn();
    if (this.#fingerprint !== undefined && fingerprints?.includes(this.#fingerprint) === false)
      throw accessDenied(this.account.user);
    const key = [member.name, ...(fingerprints ?? [])].join();
    while (this.#trials.has(member.name)) await this.#trials.get(member.name);
    const isAccepted = this.#verdicts.get(key);
    if (isAccepted === false) throw accessDenied(this.account.user);
    if (isAccepted === true && fingerprints !== undefined) return logIn();
    return this.#try(member, key, logIn);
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
    // A pooled connection may have been closed by the failover.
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

  /** The same for all sessions with this user name and password. */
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
