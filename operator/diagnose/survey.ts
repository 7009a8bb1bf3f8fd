import type { MemberAddress } from '../../common/mysql/members.ts';
import type { CommandHandler } from '../../common/system/status-server.ts';
import { adminSession, pollMember, type Access } from '../mysql/poller.ts';
import type { AdminSession } from '../mysql/session.ts';
import { isApplicationWork, readDigests, type StatementCost } from './digests.ts';
import { StatementTotals } from './statement-totals.ts';
import {
  differingVariables,
  readVariables,
  type DifferingVariable,
  type Variables,
} from './variables.ts';

const POLL_MS = 5000;
/** Each poll also reads the digests of this many seconds before the previous one. */
const OVERLAP_SECONDS = 2;
/** Every so many polls read all digests, which notices those that a TRUNCATE has removed. */
const COMPLETE_EVERY = 120;
const MOST_STATEMENTS = 500;

/** The operator's response to `holdfast sessions --statements`. */
export interface StatementsReport {
  /** The costliest first. */
  readonly statements: readonly StatementCost[];
  /** The members that did not respond. Their statements are included up to their last poll. */
  readonly unreachable: readonly string[];
}

/**
 * Polls the members' global variables and statement digests, on connections of its own. The results
 * are only reported, and no decision of the control loop depends on them.
 */
export class Survey {
  readonly #members: readonly MemberAddress[];
  readonly #access: Access;
  readonly #variables = new Map<string, Variables>();
  readonly #totals = new StatementTotals();

  constructor(members: readonly MemberAddress[], access: Access) {
    this.#members = members;
    this.#access = access;
  }

  /** Polls all members until the signal is aborted. */
  start(signal: AbortSignal): void {
    for (const member of this.#members) this.#follow(member, signal);
  }

  #follow(member: MemberAddress, signal: AbortSignal): void {
    const { clock } = this.#access;
    let last: { readonly session: AdminSession; readonly at: number } | undefined;
    let polls = 0;
    void pollMember(this.#access, member, {
      signal,
      failed: () => this.#variables.delete(member.name),
      poll: async (session) => {
        const at = clock.now();
        this.#variables.set(member.name, await readVariables(session));
        polls += 1;
        const since = last?.session === session && polls % COMPLETE_EVERY > 0 ? last.at : -Infinity;
        const digests = await readDigests(session, (clock.now() - since) / 1000 + OVERLAP_SECONDS);
        this.#totals.record(member.name, digests, since === -Infinity);
        last = { session, at };
        return POLL_MS;
      },
    });
  }

  get differingVariables(): readonly DifferingVariable[] {
    return differingVariables(this.#variables);
  }

  /** Reads every member now. With `{ "all": true }`, it includes holdfast's own statements. */
  readonly statements: CommandHandler = async (body) => {
    const { all } = (body ?? {}) as { readonly all?: unknown };
    const unreachable = await Promise.all(
      this.#members.map((member) =>
        this.#refresh(member).then(
          () => [],
          () => [member.name],
        ),
      ),
    );
    const report: StatementsReport = {
      statements: this.#totals.costs
        .filter((cost) => all === true || isApplicationWork(cost))
        .slice(0, MOST_STATEMENTS),
      unreachable: unreachable.flat(),
    };
    return { text: 'The costliest statements of all members.', ...report };
  };

  async #refresh(member: MemberAddress): Promise<void> {
    const session = await adminSession(this.#access, member);
    const digests = await readDigests(session).finally(() => session.end());
    // Not recorded as complete, because a concurrent poll may already have seen newer digests.
    this.#totals.record(member.name, digests, false);
  }
}
