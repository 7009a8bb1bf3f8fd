import { hash } from 'node:crypto';
import { hashPassword, isHashOf } from '../../../common/mysql/password-hashes.ts';

/** The values of `--account-password`, by user name. */
export type AccountPasswords = Readonly<Record<string, readonly string[]>>;

/**
 * Translates the source's password hashes with the passwords that an administrator has supplied.
 * One password gives one `caching_sha2_password` hash, whatever its plugin and salt on the source.
 * Accounts can so be merged and converted without any change to the source.
 */
export class KnownPasswords {
  readonly #passwords: ReadonlyMap<string, readonly string[]>;
  readonly #source: string;
  /** Hashing is slow by design, so it is not repeated during the write pause. */
  readonly #cache = new Map<string, string | undefined>();

  /** @param source identifies the source in the salt, which every process must derive alike */
  constructor(passwords: AccountPasswords, source: string) {
    this.#passwords = new Map(Object.entries(passwords));
    this.#source = source;
  }

  get users(): readonly string[] {
    return [...this.#passwords.keys()];
  }

  /**
   * @param stored the source's hash, hex-encoded like the result
   * @returns undefined unless it is the hash of a password that was supplied for this user
   */
  translate(user: string, plugin: string, stored: string): string | undefined {
    const key = JSON.stringify([user, plugin, stored]);
    if (!this.#cache.has(key)) {
      const bytes = Buffer.from(stored, 'hex');
      const password = this.#passwords.get(user)?.find((one) => isHashOf(one, plugin, bytes));
      const salt = hash('sha256', `${user}@${this.#source}`).slice(0, 20);
      this.#cache.set(key, password && hashPassword(password, salt).toString('hex').toUpperCase());
    }
    return this.#cache.get(key);
  }
}
