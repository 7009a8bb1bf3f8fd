import type { EpochCounts } from '../../common/history/gateway-report.ts';
import type { Topology } from '../../common/mysql-client/topology/topology.ts';
import type { Recovery } from '../decide/failover/recovery.ts';

const EPOCHS_KEPT = 20;
/** A closed session is unrelated to a failover if its primary still serves this much later, ms. */
const UNRELATED_MS = 2000;

type Outcome = 'continued' | 'aborted' | 'closed';
type Tally = { readonly epoch: number } & Record<Outcome, number>;

const OUTCOMES: Readonly<Record<Recovery['kind'], Outcome>> = {
  resume: 'continued',
  replay: 'continued',
  committed: 'continued',
  abort: 'aborted',
  close: 'closed',
};

/**
 * Counts the outcomes of one shard's write sessions for each change of the primary. The metrics
 * cannot tell that, because they combine all shards and failovers. A session counts toward the first
 * primary after the one that it lost.
 */
export class FailoverCounts {
  readonly #topology: Pick<Topology, 'primary' | 'isCurrent' | 'onChange'>;
  readonly #tallies: Tally[] = [];
  /** The epoch of the primary on which each session last ran. */
  readonly #sessions = new Map<object, number>();
  /** When sessions were closed that lost the newest known primary, on a monotonic clock. */
  #closedEarly: number[] = [];
  #sweep: NodeJS.Timeout | undefined;

  constructor(topology: Pick<Topology, 'primary' | 'isCurrent' | 'onChange'>) {
    this.#topology = topology;
    topology.onChange(() => this.#know(topology.primary()?.epoch ?? 0));
  }

  /** Starts following a session. The other methods ignore sessions that were not added. */
  add(session: object, epoch: number): void {
    this.#know(epoch);
    this.#sessions.set(session, epoch);
  }

  delete(session: object): void {
    this.#sessions.delete(session);
  }

  /** Counts the result of a session's recovery. @param epoch that of the session's new primary */
  recovered(session: object, kind: Recovery['kind'], epoch: number): void {
    const left = this.#sessions.get(session);
    if (left === undefined) return;
    if (kind === 'close') this.delete(session);
    else this.add(session, epoch);
    const tally = this.#after(left);
    if (tally !== undefined) tally[OUTCOMES[kind]] += 1;
    else if (kind === 'close') this.#closeEarly();
  }

  report(): readonly EpochCounts[] {
    const waiting = Map.groupBy(this.#sessions.values(), (epoch) => this.#after(epoch));
    return this.#tallies.map((tally) => ({ ...tally, pending: waiting.get(tally)?.length ?? 0 }));
  }

  #after(left: number): Tally | undefined {
    return this.#tallies.find(({ epoch }) => epoch > left);
  }

  #know(epoch: number): void {
    if (epoch <= (this.#tallies.at(-1)?.epoch ?? 0)) return;
    const closed = this.#closedEarly.splice(0).length;
    this.#tallies.push({ epoch, continued: 0, aborted: 0, closed });
    if (this.#tallies.length > EPOCHS_KEPT) this.#tallies.shift();
  }

  /**
   * A session that cannot move is closed before the new primary is known. So is one that was ended
   * by KILL or `wait_timeout`, and only the primary's fate tells them apart.
   */
  #closeEarly(): void {
    this.#closedEarly.push(performance.now());
    this.#sweep ??= setInterval(() => {
      if (this.#topology.primary() !== undefined && this.#topology.isCurrent())
        this.#closedEarly = this.#closedEarly.filter((at) => performance.now() - at < UNRELATED_MS);
      if (this.#closedEarly.length > 0) return;
      clearInterval(this.#sweep);
      this.#sweep = undefined;
    }, UNRELATED_MS / 4).unref();
  }
}
