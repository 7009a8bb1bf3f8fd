import { setTimeout as sleep } from 'node:timers/promises';
import { Deadline, unlessAborted } from '../../common/mysql-client/async.ts';
import type { Results } from '../../common/mysql-client/connections/connections.ts';
import type { Log } from '../../common/mysql-client/log.ts';
import type { Primary, Topology } from '../../common/mysql-client/topology/topology.ts';
import { GATEWAY_LOCK_PREFIX } from '../../common/names.ts';
import { coalesced } from '../coalesced.ts';
import { SessionEnded } from '../errors.ts';
import { isReplaced, runOn } from '../members/primary.ts';
import { BARRIER_TABLE, OPENED, RECORD_EPOCH, WITHDRAW } from '../procedures/barrier.ts';

/** How long new statements wait after a failover for slow replays of open transactions. */
const DEADLINE_MS = 10_000;
/**
 * Past DEADLINE_MS, the wait continues while one replay after another finishes, as with many
 * transactions on little CPU. It then ends after this time, or after half of the hold timeout.
 */
const EXTENDED_MS = 30_000;
/**
 * If transaction replay makes no progress for this long, new statements are admitted without
 * waiting for DEADLINE_MS. This is also the longest wait for another gateway that has not connected
 * to the new primary.
 */
const STALL_MS = 3000;
const POLL_MS = 5;
const RETRY_MS = 50;
const WITHDRAW_MS = 1000;
const ENROLL_MS = 1000;

const READ = `SELECT gateway, epoch,
  IS_USED_LOCK(CONCAT('${GATEWAY_LOCK_PREFIX}', gateway)) IS NOT NULL AS isPresent FROM ${BARRIER_TABLE}`;

interface Row {
  readonly gateway: number;
  readonly epoch: number;
  readonly isPresent: 0 | 1;
}

/** The sessions on a gateway's write port. */
export interface Replayers {
  readonly exist: () => boolean;
  /**
   * Whether any session still has to rerun (replay) its open transaction on the primary of `epoch`,
   * in order to regain the transaction's locks.
   */
  readonly mustReplayIn: (epoch: number) => boolean;
}

interface Options {
  readonly topology: Topology;
  readonly index: number;
  readonly log: Log;
  readonly holdMs: () => number;
}

const openedIn = (rows: readonly Row[]): number =>
  rows.find(({ gateway }) => gateway === OPENED)?.epoch ?? 0;

/**
 * After a failover, the gateways rerun (replay) their open transactions on the new primary. This
 * barrier holds back new statements on all gateways until those transactions have regained their
 * row locks and AUTO_INCREMENT IDs.
 * The barrier can time out and open before every replay has finished. That is safe: the opening is
 * recorded in a replicated row, so a late replay always detects that new statements might have run
 * first.
 */
export class ReplayBarrier {
  readonly #options: Options;
  readonly #sessions: Replayers;
  readonly #readers = new WeakMap<Primary, () => Promise<Results>>();
  #followedEpoch = 0;
  #openEpoch = 0;
  #joinedEpoch = -1;
  #round: Promise<void> = Promise.resolve();
  #advancedAt = 0;
  #regainedAt = -Infinity;

  constructor(options: Options, sessions: Replayers) {
    this.#options = options;
    this.#sessions = sessions;
  }

  isOpen(epoch: number): boolean {
    return this.#openEpoch === epoch;
  }

  /**
   * Resolves when the barrier is open, or the primary is replaced.
   * @throws SessionEnded if neither happens within the hold timeout
   */
  async wait(primary: Primary): Promise<void> {
    const holdMs = this.#options.holdMs();
    const reason = `the primary accepted no commit within ${holdMs / 1000} s`;
    using hold = new Deadline(holdMs, () => new SessionEnded(reason, 'hold_timeout'));
    await unlessAborted(this.#join(primary), hold.signal);
  }

  /**
   * Tells the other gateways, after a change of primary, whether to wait for this gateway's
   * transaction replays. If this gateway has sessions on its write port, it joins the barrier.
   * Otherwise it deletes its row from the barrier table. The other gateways wait until one of the
   * two happens, so this must run even if no client sends a statement.
   */
  followPrimary(): void {
    const primary = this.#options.topology.primary();
    if (primary === undefined || primary.epoch <= this.#followedEpoch) return;
    this.#followedEpoch = primary.epoch;
    void (this.#sessions.exist() ? this.#join(primary) : this.withdraw(primary.epoch - 1));
  }

  /**
   * Deletes this gateway's row from the barrier table, so that the other gateways do not wait for
   * this gateway after a failover. Never rejects.
   * @param latest the row is deleted only if its epoch is at most this number; by default the
   * current epoch
   */
  async withdraw(latest?: number): Promise<void> {
    const { topology, index } = this.#options;
    const primary = topology.primary();
    if (primary === undefined) return;
    const sql = `CALL ${WITHDRAW}(${index}, ${latest ?? primary.epoch})`;
    await runOn(topology, primary, sql, WITHDRAW_MS).catch(() => undefined);
  }

  /** Records that a session's recovery has made progress, which restarts the stall timeout. */
  advanced(): void {
    this.#advancedAt = performance.now();
  }

  /**
   * Whether it is certain that no gateway has admitted a statement in an epoch after `epoch`. A
   * replay calls this when it has regained its locks.
   */
  async isClosedSince(epoch: number, primary: Primary): Promise<boolean> {
    const endsAt = performance.now() + DEADLINE_MS;
    while (this.#openEpoch <= epoch && performance.now() < endsAt) {
      const rows = await this.#read(primary).catch(() => undefined);
      if (rows !== undefined) {
        if (openedIn(rows) > epoch) break;
        this.#regainedAt = performance.now();
        return true;
      }
      if (isReplaced(this.#options.topology, primary.epoch)) break;
      await sleep(RETRY_MS);
    }
    return false;
  }

  get #longestMs(): number {
    return Math.max(DEADLINE_MS, Math.min(EXTENDED_MS, this.#options.holdMs() / 2));
  }

  #join(primary: Primary): Promise<void> {
    if (this.#joinedEpoch < primary.epoch) {
      this.#joinedEpoch = primary.epoch;
      this.#round = this.#run(primary);
    }
    return this.#round;
  }

  async #run(primary: Primary): Promise<void> {
    const { topology, log } = this.#options;
    const { epoch } = primary;
    const beganAt = performance.now();
    this.advanced();
    const endsAt = (): number =>
      Math.min(
        Math.max(beganAt + DEADLINE_MS, this.#regainedAt + STALL_MS),
        this.#advancedAt + STALL_MS,
        beganAt + this.#longestMs,
      );
    const isCurrent = (): boolean => this.#joinedEpoch === epoch && !isReplaced(topology, epoch);
    while (isCurrent() && this.#sessions.mustReplayIn(epoch) && performance.now() < endsAt())
      await sleep(POLL_MS);
    for (let isLogged = false; isCurrent() && this.#openEpoch < epoch;) {
      try {
        await this.#step(primary, performance.now() - beganAt);
      } catch (error) {
        const cause = (error as Error).message;
        if (!isLogged) log.info({ cause, epoch }, 'Opening the replay barrier failed; retrying');
        isLogged = true;
        await sleep(RETRY_MS);
      }
    }
  }

  async #step(primary: Primary, elapsedMs: number): Promise<void> {
    const { topology, index } = this.#options;
    const { epoch } = primary;
    const rows = await this.#read(primary);
    const opened = openedIn(rows);
    const record = (gateway: number): Promise<unknown> =>
      runOn(topology, primary, `CALL ${RECORD_EPOCH}(${gateway}, ${epoch})`);
    // `opened` is the last epoch in which the barrier admitted new statements. Do not wait for a
    // gateway whose row has an even older epoch. Other statements have run since that gateway's
    // transactions lost their locks, so those transactions can no longer be replayed.
    const isAwaited = (row: Row): boolean =>
      row.gateway !== OPENED &&
      row.epoch >= opened &&
      row.epoch < epoch &&
      elapsedMs < (row.isPresent === 1 ? this.#longestMs : STALL_MS);
    const isEnrolled = rows.some((row) => row.gateway === index && row.epoch === epoch);
    if (opened === epoch) {
      // Wait only briefly for this gateway's row to be written to the barrier table. A dump tool
      // can block that write with the global read lock, while it waits for the gateway to admit its
      // other sessions. If the row is missing at the next failover, other gateways do not wait for
      // this gateway's replays. At worst, those transactions are rolled back.
      if (!isEnrolled) await Promise.race([this.#enroll(primary), sleep(ENROLL_MS)]);
      this.#openEpoch = Math.max(this.#openEpoch, epoch);
    } else if (!isEnrolled) await record(index);
    else if (rows.some(isAwaited)) await sleep(POLL_MS);
    else await record(OPENED);
  }

  /**
   * Registers this gateway in the barrier table, so that other gateways wait for it at the next
   * failover. Retries until the write succeeds or the primary is replaced. Never rejects.
   */
  async #enroll(primary: Primary): Promise<void> {
    const { topology, index } = this.#options;
    while (!isReplaced(topology, primary.epoch)) {
      try {
        await runOn(topology, primary, `CALL ${RECORD_EPOCH}(${index}, ${primary.epoch})`);
        return;
      } catch {
        await sleep(RETRY_MS, undefined, { ref: false });
      }
    }
  }

  async #read(primary: Primary): Promise<readonly Row[]> {
    const read =
      this.#readers.get(primary) ?? coalesced(() => runOn(this.#options.topology, primary, READ));
    this.#readers.set(primary, read);
    const { sets } = await read();
    return sets.flat() as unknown as Row[];
  }
}
