import { setTimeout as sleep } from 'node:timers/promises';
import { signalGroup } from '../../../common/system/processes.ts';

/** Time for the resumed processes to poll the members again. */
const RESUME_MS = 500;

/**
 * Suspends holdfast's supervisor, operator and gateways while another system is benchmarked. MySQL
 * and the sync proxies keep running, so replication stays connected. The polling of the suspended
 * processes would bias the comparison, because it uses more CPU time than an idle Group Replication
 * cluster does.
 */
export class Suspension {
  #groups: readonly number[] = [];

  get isActive(): boolean {
    return this.#groups.length > 0;
  }

  /**
   * @param groups process group IDs. The supervisor's must come first, or the supervisor would
   * replace the suspended processes.
   */
  begin(groups: readonly number[]): void {
    this.#groups = groups;
    for (const group of groups) signalGroup(group, 'SIGSTOP');
  }

  async end(): Promise<void> {
    if (!this.isActive) return;
    for (const group of this.#groups.toReversed()) signalGroup(group, 'SIGCONT');
    this.#groups = [];
    await sleep(RESUME_MS);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.end();
  }
}
