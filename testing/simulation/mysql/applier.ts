import type { Mysqld, Applier } from '../model.ts';
import type { Disk } from './disk.ts';
import { fullDisks, TABLE_FULL } from './full-disk.ts';
import { type Transaction, describe } from './transaction.ts';

/** How long a stopping applier waits for the rest of an incomplete transaction (MySQL 9.7.4). */
const INCOMPLETE_MS = 60_000;
/** A deadlocked applier never stops, unless it is killed. */
const DEADLOCKED_MS = 3_600_000;

/**
 * Whether applying this transaction must fail, regardless of which others are applied before it.
 */
export const isRejected = ({ key }: Transaction, disk: Disk): boolean =>
  disk.isBroken || (key !== undefined && disk.keys.has(key));

/** Returns the error from applying a transaction to this data, or undefined if it would succeed. */
function obstacleTo(transaction: Transaction, disk: Disk): string | undefined {
  if (isRejected(transaction, disk))
    return disk.isBroken ? 'the applier is broken' : 'Duplicate entry';
  if (transaction.kind === 'schema')
    return disk.hasLeftovers ? 'Schema directory already exists' : undefined;
  return disk.hasTable ? undefined : "Table doesn't exist";
}

export class SimulatedApplier implements Applier {
  readonly #mysqld: Mysqld;
  running = false;
  error = '';
  isCommitting = false;
  isDeadlocked = false;
  /** Whether the applier must stop after its current commit. */
  #stops = false;
  /** Whether a transaction is being applied. */
  #busy = false;
  #beganAt = 0;

  constructor(mysqld: Mysqld) {
    this.#mysqld = mysqld;
  }

  get applyingMs(): number | undefined {
    const isAtWork = this.isDeadlocked || (this.#busy && this.running);
    return isAtWork ? this.#mysqld.system.timeline.now - this.#beganAt : undefined;
  }

  start(): void {
    this.running = true;
    this.#stops = false;
    this.error = '';
    this.apply();
  }

  get stopDelayMs(): number {
    if (this.isDeadlocked) return DEADLOCKED_MS;
    const { relay, endsIncomplete } = this.#mysqld.member.disk;
    return this.running && endsIncomplete && relay.length === 0 ? INCOMPLETE_MS : 0;
  }

  beginNothing(): void {
    this.#stops = true;
  }

  stop(): void {
    this.running = this.isDeadlocked = false;
    this.#mysqld.settleWaiters();
  }

  apply(): void {
    const { member, process, system } = this.#mysqld;
    if (this.isDeadlocked) return;
    if (this.#busy || this.#stops || !this.running || member.disk.relay.length === 0) return;
    this.#busy = true;
    this.#beganAt = system.timeline.now;
    system.timeline.after(
      member.applyMs * system.random.between(0.5, 2),
      () => {
        this.#busy = false;
        const [next] = member.disk.relay;
        if (this.running && next !== undefined) this.#applyOne(next);
      },
      process,
    );
  }

  #applyOne(transaction: Transaction): void {
    const { member, system } = this.#mysqld;
    if (member.disk.executed.has(transaction)) {
      this.#applied(transaction);
      return;
    }
    if (member.disk.isCrashing) {
      system.history?.note(member.name, `its applier crashes at ${describe(transaction)}`);
      member.end('process');
      return;
    }
    if (member.disk.isLocked) {
      this.isDeadlocked = true;
      system.history?.note(member.name, `its applier is deadlocked at ${describe(transaction)}`);
      return;
    }
    const obstacle = fullDisks.has(member) ? TABLE_FULL : obstacleTo(transaction, member.disk);
    if (obstacle !== undefined) {
      this.running = false;
      this.error = `Could not execute ${describe(transaction)}: ${obstacle}`;
      system.history?.note(member.name, this.error);
      return;
    }
    this.#busy = true;
    this.#mysqld.commit(
      undefined,
      () => {
        this.isCommitting = true;
        return transaction;
      },
      () => {
        this.#busy = this.isCommitting = false;
        this.#applied(transaction);
      },
    );
  }

  #applied(transaction: Transaction): void {
    const { relay } = this.#mysqld.member.disk;
    if (relay[0] === transaction) relay.shift();
    this.apply();
  }
}
