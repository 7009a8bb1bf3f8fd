import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '../../random.ts';
import {
  isLockConflict,
  isRejection,
  type Action,
  type Failure,
  type Outcome,
} from '../history.ts';
import type { Round } from './round.ts';
import { Session, SqlError, type Endpoint } from './session.ts';

interface ClientOptions {
  readonly name: string;
  readonly endpoint: Endpoint;
  /** Further assignments to session variables. */
  readonly settings?: string | undefined;
  readonly random: Random;
  readonly now: () => number;
  readonly signal: AbortSignal;
  readonly speed: number;
}

/** A commit that hangs keeps its row locks. The short timeout lets others move on to other rows. */
const SETTINGS = "SET innodb_lock_wait_timeout = 2, transaction_isolation = 'REPEATABLE-READ'";

/** Runs operations on one session, one at a time, and records them. */
export class Client {
  readonly sql = new Session();
  /** The name of the endpoint. */
  readonly endpoint: string;
  readonly random: Random;
  readonly now: () => number;
  readonly #options: ClientOptions;
  /** Whether the operation is a transaction whose `COMMIT` has not been sent. */
  #isUncommitted = false;

  constructor(options: ClientOptions) {
    this.#options = options;
    this.endpoint = options.endpoint.name;
    this.random = options.random;
    this.now = options.now;
  }

  /** Connects if necessary, and returns whether the session is open. */
  async connect(round: Round): Promise<boolean> {
    if (this.sql.isOpen) return true;
    const { endpoint, settings } = this.#options;
    return await this.record(round, { type: 'connect' }, async () => {
      await this.sql.open(endpoint);
      await this.sql.run(settings === undefined ? SETTINGS : `${SETTINGS}, ${settings}`);
    });
  }

  /** Waits for a random time around `meanMs`, or until the load stops. */
  async think(meanMs: number): Promise<void> {
    const { signal, speed } = this.#options;
    const delayMs = (this.random.between(0.5, 1.5) * meanMs) / speed;
    await sleep(delayMs, undefined, { signal }).catch(() => undefined);
  }

  async begin(): Promise<void> {
    this.#isUncommitted = true;
    await this.sql.run('BEGIN');
  }

  async commit(): Promise<void> {
    this.#isUncommitted = false;
    await this.sql.run('COMMIT');
  }

  /**
   * Runs and records one operation. A transaction that `run` leaves open is rolled back.
   * @param run sends the statements, and stores their results in `action`
   * @returns whether the operation succeeded
   */
  async record(round: Round, action: Action, run: () => Promise<unknown>): Promise<boolean> {
    const { name } = this.#options;
    this.#isUncommitted = false;
    this.sql.isPrepared = this.random.chance(0.5);
    const startMs = this.now();
    const error = await run().then(() => undefined, failureOf);
    const isRejected = error !== undefined && isRejection(action, error);
    const outcome = isRejected ? 'failed' : this.#outcomeAfter(error);
    round.operations.push({
      ...action,
      endpoint: this.endpoint,
      client: name,
      isPrepared: this.sql.isPrepared,
      startMs,
      endMs: this.now(),
      outcome,
      ...(error && { error }),
    });
    if (isRejected) return false;
    if (error !== undefined && (action.type === 'connect' || !isLockConflict(error)))
      this.sql.close();
    else if (outcome === 'failed') await this.sql.run('ROLLBACK').catch(() => this.sql.close());
    return outcome === 'ok';
  }

  #outcomeAfter(error: Failure | undefined): Outcome {
    if (this.#isUncommitted) return 'failed';
    if (error === undefined) return 'ok';
    return isLockConflict(error) ? 'failed' : 'unknown';
  }
}

function failureOf(error: unknown): Failure {
  if (error instanceof SqlError) return error.failure;
  throw error;
}
