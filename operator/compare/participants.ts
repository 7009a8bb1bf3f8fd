import type { MemberAddress } from '../../common/mysql/members.ts';
import { controlOf, type Context } from '../act/context.ts';
import { responding, type ReachableMember } from '../decide/observation.ts';
import { whyIncomparable } from '../decide/repair/comparable.ts';
import { servingPrimary } from '../decide/roles.ts';
import type { Diagnostics } from '../diagnose/diagnostics.ts';
import type { ControlLoop } from '../loop.ts';
import { CATCH_UP_SECONDS } from './align.ts';
import type { Participants } from './round.ts';

/** A replica with more lag would hold up the comparison of the other. */
const MOST_LAG_MS = 10_000;

export const addressOf = (context: Context, name: string): MemberAddress =>
  controlOf(context, name).address;

/** Says which members can be compared now. */
export class Eligibility {
  readonly #context: Context;
  readonly #loop: ControlLoop;
  readonly #diagnostics: Diagnostics;

  constructor(context: Context, loop: ControlLoop, diagnostics: Diagnostics) {
    this.#context = context;
    this.#loop = loop;
    this.#diagnostics = diagnostics;
  }

  /** The primary, while this operator may act and nothing more important is going on. */
  get primary(): ReachableMember | undefined {
    const { locks, platform, watch } = this.#context;
    if (!locks.leads || platform.paused() || this.#loop.isChanging) return undefined;
    const primary = servingPrimary(watch.known());
    // The queries use temporary tables, which can crash mysqld on a full disk.
    return primary && this.#diagnostics.hasSpace(primary.name) ? primary : undefined;
  }

  /** For each replica, why it cannot be compared; undefined if it can, at least once it catches up. */
  obstacles(primary: ReachableMember): ReadonlyMap<string, string | undefined> {
    const { members } = this.#loop.observe();
    const obstacleOf = (name: string): string | undefined => {
      const member = responding(members).find((one) => one.name === name);
      if (member === undefined) return 'it does not respond';
      const noSpace = this.#diagnostics.hasSpace(name) ? undefined : 'its volume is almost full';
      return whyIncomparable(member, primary) ?? noSpace;
    };
    const replicas = members.filter(({ name }) => name !== primary.name);
    return new Map(replicas.map(({ name }) => [name, obstacleOf(name)]));
  }

  comparable(primary: ReachableMember): readonly string[] {
    return [...this.obstacles(primary)].flatMap(([name, why]) => (why === undefined ? name : []));
  }

  /**
   * The comparable replicas that hardly lag.
   * @param needsAll includes every replica that can catch up with a snapshot. A command that needs
   * all replicas gains nothing by leaving one for later, and under a steady load its lag may never end
   */
  ready(primary: ReachableMember, needsAll = false): readonly string[] {
    const mostLagMs = needsAll ? 1000 * CATCH_UP_SECONDS : MOST_LAG_MS;
    const lagging = this.#context.watch
      .known()
      .filter((member) => this.#diagnostics.lagMs(member, primary) >= mostLagMs);
    return this.comparable(primary).filter((name) => !lagging.some((one) => one.name === name));
  }

  participants({ name, status }: ReachableMember, replicas: readonly string[]): Participants {
    return {
      primary: addressOf(this.#context, name),
      replicas: replicas.map((replica) => addressOf(this.#context, replica)),
      areCurrent: () => {
        const { primary } = this;
        if (primary === undefined || primary.status.row?.epoch !== status.row?.epoch) return false;
        const comparable = this.comparable(primary);
        return replicas.every((replica) => comparable.includes(replica));
      },
    };
  }
}
