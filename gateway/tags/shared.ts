import { commitsIn, type Survey } from './survey.ts';

/** Up to this many shared tags, no session loses its tag to another. */
const LEAST_SHARED = 64;
/** Each account needs a shared tag, whereas own tags pass from one account to another. */
const MOST_ACCOUNTS = 64;

/** A GTID tag that one session at a time uses, and the number of its commits on the primary. */
export interface Tag {
  readonly name: string;
  readonly commits: number;
}

/** A session that borrows shared tags. */
export interface Borrower {
  /** The session's own tag, which marks it on the primary, and under which it commits no more. */
  readonly own: Tag;
  readonly account: string;
  /**
   * Asks the session to give up its shared tag. If it does, it must get another before its next
   * statement.
   * @returns the tag's exact number of commits, or undefined if the session still needs the tag
   */
  giveUp(): number | undefined;
}

interface Loan {
  readonly borrower: Borrower;
  /** Undefined after the borrower has given it up. */
  tag: string | undefined;
}

interface OfAccount {
  readonly free: Tag[];
  /** The loans whose sessions have gone idle, the longest idle first. */
  readonly idle: Set<Loan>;
}

/**
 * The tags that pass from idle sessions to those that write, within one epoch. A tag stays with one
 * account, because a session could use the ticket for a tag again after it has given the tag up.
 */
export class SharedTags {
  readonly #survey: Survey;
  readonly #prefix: string;
  readonly #accounts = new Map<string, OfAccount>();
  /** By the name of the borrower's own tag. */
  readonly #loans = new Map<string, Loan>();
  #size = 0;

  /** @param survey taken when no session could commit under a tag with this prefix any more */
  constructor(survey: Survey, prefix: string) {
    this.#survey = survey;
    this.#prefix = prefix;
  }

  isOpenTo(account: string): boolean {
    return this.#accounts.has(account) || this.#accounts.size < MOST_ACCOUNTS;
  }

  /** Reserves a tag for a session that has none. Never waits: a new tag is always possible. */
  lend(borrower: Borrower): Tag {
    const { free, idle } = this.#of(borrower.account);
    const isFull = this.#size >= LEAST_SHARED;
    const tag = free.pop() ?? (isFull ? takeFrom(idle) : undefined) ?? this.#create();
    this.#loans.set(borrower.own.name, { borrower, tag: tag.name });
    return tag;
  }

  /** Notes that a session has gone idle, so that it may be asked for its tag. */
  offer({ own, account }: Borrower): void {
    const loan = this.#loans.get(own.name);
    if (loan?.tag === undefined) return;
    const { idle } = this.#of(account);
    idle.delete(loan);
    idle.add(loan);
  }

  /**
   * Ends the loan of a session that can commit no more.
   * @param count returns the number of commits under the borrowed tag. If that is undefined, the tag
   * is not used again
   * @returns the session's own tag, or undefined if the session has never borrowed
   */
  settle(ownName: string, count: (name: string) => number | undefined): Tag | undefined {
    const loan = this.#loans.get(ownName);
    if (loan === undefined) return undefined;
    const { borrower, tag: name } = loan;
    const { free, idle } = this.#of(borrower.account);
    this.#loans.delete(ownName);
    idle.delete(loan);
    const commits = name === undefined ? undefined : count(name);
    if (name !== undefined && commits !== undefined) free.push({ name, commits });
    return borrower.own;
  }

  #of(account: string): OfAccount {
    return this.#accounts.getOrInsertComputed(account, () => ({ free: [], idle: new Set() }));
  }

  #create(): Tag {
    for (;;) {
      const name = `${this.#prefix}${this.#size}`;
      this.#size += 1;
      const commits = commitsIn(this.#survey, { serverUuid: this.#survey.serverUuid, tag: name });
      if (commits !== undefined) return { name, commits };
    }
  }
}

function takeFrom(idle: Set<Loan>): Tag | undefined {
  for (const loan of idle) {
    idle.delete(loan);
    const { borrower, tag: name } = loan;
    const commits = borrower.giveUp();
    if (name === undefined || commits === undefined) continue;
    loan.tag = undefined;
    return { name, commits };
  }
  return undefined;
}
