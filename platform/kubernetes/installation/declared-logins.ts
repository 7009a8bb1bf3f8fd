import type { Kube } from '../../../common/kubernetes-client/client.ts';
import { keyOf, subjectOf } from '../../maintenance/databases/adapter.ts';
import type { Placed, Results } from '../../maintenance/databases/next.ts';
import { keepCopy, storedLogin, suppliedPassword } from '../data/database-secrets.ts';

/** The `pending` reason until a login has been checked in MySQL. */
const SETTING_UP =
  'The declared databases and accounts are being set up. If this lasts, check that MySQL has a primary.';

const failure = (login: Placed, { message }: Error): string =>
  `The declared ${subjectOf(keyOf(login))} is not ready. ${message}`;

/** Reconciles the declared databases and accounts with their Secrets, during one leader's term. */
export class DeclaredLogins {
  readonly #kube: Kube;
  readonly #logins: readonly Placed[];
  readonly #create: (logins: readonly Placed[]) => Promise<Results>;
  /** The keys of the logins that were set up in MySQL, and whose Secrets still match. */
  readonly #created = new Set<string>();
  #pending: string | null = SETTING_UP;

  /** @param create sets up logins in MySQL, and writes their Secrets */
  constructor(
    kube: Kube,
    logins: readonly Placed[],
    create: (logins: readonly Placed[]) => Promise<Results>,
  ) {
    this.#kube = kube;
    this.#logins = logins;
    this.#create = create;
  }

  /** Why a login or one of its Secrets is not ready; null if the last round found all ready. */
  get pending(): string | null {
    return this.#pending;
  }

  /**
   * Runs one round. A failure of one login does not hold up the others.
   * @returns the reason for each failure
   */
  async reconcile(): Promise<readonly string[]> {
    const failures: string[] = [];
    const fail = (reason: string): void => {
      failures.push(reason);
      this.#pending = failures[0] ?? reason;
    };

    const due: Placed[] = [];
    for (const login of this.#logins) {
      try {
        if (await this.#isCurrent(login)) continue;
        this.#created.delete(keyOf(login));
        this.#pending ??= SETTING_UP;
        due.push(login);
      } catch (error) {
        fail(failure(login, error as Error));
      }
    }

    const results = due.length === 0 ? {} : await this.#create(due);
    for (const key of due.map(keyOf)) {
      const result = results[key];
      if (result !== undefined && result.code === undefined) this.#created.add(key);
      else fail(result?.text ?? SETTING_UP);
    }

    for (const login of this.#logins) {
      // After a failure, the Secret may have a generated password that MySQL does not accept yet.
      if (due.includes(login) && !this.#created.has(keyOf(login))) continue;
      for (const namespace of login.copyTo ?? [])
        await keepCopy(this.#kube, keyOf(login), namespace).catch((error: Error) =>
          fail(failure(login, error)),
        );
    }
    this.#pending = failures[0] ?? null;
    return failures;
  }

  /** @throws Problem if the login's `passwordSecret` has no usable password */
  async #isCurrent(login: Placed): Promise<boolean> {
    const { passwordSecret } = login;
    const supplied = passwordSecret && (await suppliedPassword(this.#kube, passwordSecret));
    if (!this.#created.has(keyOf(login))) return false;
    const stored = await storedLogin(this.#kube, keyOf(login));
    return stored !== undefined && stored.password === (supplied ?? stored.password);
  }
}
