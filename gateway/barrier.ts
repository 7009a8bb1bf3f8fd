import { setTimeout as sleep } from 'node:timers/promises';
import { GATEWAY_LOCK_PREFIX } from '../common/names.ts';
import { Deadline, unlessAborted } from '../mysql-client/async.ts';
import type { Results } from '../mysql-client/connections.ts';
import type { Log } from '../mysql-client/log.ts';
import type { Primary, Topology } from '../mysql-client/topology.ts';
import { coalesced } from './coalesced.ts';
import { SessionEnded } from './errors.ts';
import { isReplaced, runOn } from './primary.ts';
import { BARRIER_TABLE, OPENED, RECORD_EPOCH, WITHDRAW } from './procedures/barrier.ts';

/**
 * The longest time that new statements wait after a failover for all gateways to replay their open
 * transactions.
 */
const DEADLINE_MS = 10_000;
/**
 * New statements are admitted early if no transaction replay makes progress, or another gateway
 * stays absent, for this long.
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
   * Whether any session has an open transaction that must still be replayed on this epoch's primary
   * to regain its locks.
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
 * After a failover, holds back new statements on all gateways until the replayed transactions have
 * regained their row locks and AUTO_INCREMENT IDs. Opening the barrier writes a replicated row, so
 * a late replay always detects that it is late. The timeouts affect only how many replays are late.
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

  constructor(options: Options, sessions: Replayers) {
    this.#options = options;
    this.#sessions = sessions;
  }

  isOpen(epoch: number): boolean {
    return this.#openEpoch === epoch;
  }

  /** Resolves when the barrier is open, or the primary is replaced. @throws SessionEnded */
  async wait(primary: Primary): Promise<void> {
    const holdMs = this.#options.holdMs();
    const reason = `the primary accepted no commit within ${holdMs / 1000} s`;
    using hold = new Deadline(holdMs, () => new SessionEnded(reason, 'hold_timeout'));
    await unlessAborted(this.#join(primary), hold.signal);
  }

  /**
   * On a new primary, joins the barrier if this gateway has write sessions, and otherwise deletes
   * its row. Until then the other gateways wait for it, even if its clients are idle or gone.
   */
  followPrimary(): void {
    const primary = this.#options.topology.primary();
    if (primary === undefined || primary.epoch <= this.#followedEpoch) return;
    this.#followedEpoch = primary.epoch;
    void (this.#sessions.exist() ? this.#join(primary) : this.withdraw(primary.epoch - 1));
  }

  /**
   * Deletes this gateway's row, so that the other gateways do not wait for it. Never rejects.
   * @param latest the latest epoch to withdraw from; by default the current epoch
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

  /** Whether it is certain that no gateway has admitted a statement in an epoch after `epoch`. */
  async isClosedSince(epoch: number, primary: Primary): Promise<boolean> {
    const endsAt = performance.now() + DEADLINE_MS;
    while (this.#openEpoch <= epoch && performance.now() < endsAt) {
      const rows = await this.#read(primary).catch(() => undefined);
      if (rows !== undefined) return openedIn(rows) <= epoch;
      if (isReplaced(this.#options.topology, primary.epoch)) break;
      await sleep(RETRY_MS);
    }
    return false;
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
    const endsAt = (): number => Math.min(beganAt + DEADLINE_MS, this.#advancedAt + STALL_MS);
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
    // Do not wait for a gateway whose row predates the last epoch in which the barrier opened: its
    // transactions can no longer be replayed.
    const isAwaited = (row: Row): boolean =>
      row.gateway !== OPENED &&
      row.epoch >= opened &&
      row.epoch < epoch &&
      elapsedMs < (row.isPresent === 1 ? DEADLINE_MS : STALL_MS);
    const isEnrolled = rows.some((row) => row.gateway === index && row.epoch === epoch);
    if (opened === epoch) {
      // Do not wait long for this gateway's barrier row to be written: a dump tool can hold the
      // global read lock until its other sessions are admitted. Without the row, other gateways
      // will not wait for this one's replays at the next failover, which at worst rolls those
      // transactions back.
      if (!isEnrolled) await Promise.race([this.#enroll(primary), sleep(ENROLL_MS)]);
      this.#openEpoch = Math.max(this.#openEpoch, epoch);
    } else if (!isEnrolled) await record(index);
    else if (rows.some(isAwaited)) await sleep(POLL_MS);
    else await record(OPENED);
  }

  /** Retries until this gateway's row is written, or the primary is replaced. Never rejects. */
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
