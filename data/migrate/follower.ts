/*
 * The follower migrates databases from a running MySQL server. It copies a consistent snapshot
 * (snapshot/, copy/), then reads the binary log (stream/) and applies it (apply/, ddl/). access/
 * synchronizes accounts, and process/ runs and supervises the follower. The maintenance reconciler
 * runs the other steps: check/, verify/ and cutover/. See docs/internals/migration.md.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { printable } from '../../common/terminal/printable.ts';
import { syncAccounts } from './access/access.ts';
import { applierOn } from './access/applier.ts';
import { copy } from './copy/copy.ts';
import { APPLY_LOCK, type Cursor } from './cursor.ts';
import { beginPeriod } from './cutover/audit.ts';
import { kill, record, type Row, type Sides } from './cutover/control-lock.ts';
import { monitor } from './cutover/monitor.ts';
import { briefly, Superseded, watched } from './cutover/watch.ts';
import { Broken, Refused, Rejected } from './errors.ts';
import { processList } from './process-list.ts';
import { followAndRecopy } from './recopy/recopy.ts';
import { sourceServer, type Direction, type Server } from './server.ts';
import type { MigrationSession } from './session.ts';
import {
  MIGRATION,
  RESTORED,
  type Assignment,
  type CopyProgress,
  type Migration,
  type MigrationStatus,
  type Phase,
} from './state.ts';

const PAUSE_MS = 250;
const IDLE_MS = 750;
const MAX_PAUSE_MS = 4000;
const ABANDONED_SECONDS = 10;
/**
 * Retryable MySQL errors: access denied, host blocked, lock wait timeout, user limits (two codes),
 * password expired, account locked.
 */
const RETRIED = new Set([1045, 1129, 1205, 1203, 1226, 1862, 3118]);

export interface FollowerOptions {
  readonly assignment: Assignment;
  /** The cluster, accessed with the operator's account. */
  readonly cluster: Server;
  /** Receives each status update, or undefined while the cluster has no row for this migration. */
  readonly onStatus: (status: MigrationStatus | undefined) => void;
  readonly log: (text: string) => void;
  readonly signal: AbortSignal;
}

type Activity = Pick<MigrationStatus, 'waiting' | 'copy' | 'lagSeconds'>;
const IDLE: Activity = { waiting: null, copy: null, lagSeconds: null };

/** Returns the phase that the follower should work on, or undefined if it should be idle. */
function taskOf(migration: Migration | undefined): Phase | undefined {
  if (migration === undefined) return undefined;
  const { phase, wayBack, broken, ending, cutover, isRestored = false } = migration;
  if (broken !== undefined || ending !== undefined || isRestored) return undefined;
  if (cutover !== undefined && cutover.stage !== 'fencing') return undefined;
  return phase === 'promoted' && !wayBack ? undefined : phase;
}

const isPermanent = (error: unknown): error is Error =>
  error instanceof Broken ||
  error instanceof Refused ||
  (error instanceof Rejected && !RETRIED.has(error.errno));

/**
 * Kills the session that holds APPLY_LOCK if that session is idle, as it is when an earlier
 * follower process froze or lost its connection. A session that is still running DDL is left to
 * finish.
 */
async function endAbandonedSession(session: MigrationSession): Promise<void> {
  const holder = await session.value(`SELECT IS_USED_LOCK(${APPLY_LOCK})`);
  if (holder === undefined) return;
  const abandoned = (await processList(session)).find(
    ({ id, command, seconds }) =>
      id === holder && command === 'Sleep' && seconds >= ABANDONED_SECONDS,
  );
  await kill(session, abandoned?.id);
}

class Follower {
  readonly #options: FollowerOptions;
  readonly #servers: Sides<Server>;
  #migration: Migration | undefined;
  #cursor: Cursor | undefined;
  #activity = IDLE;
  #pauseMs = PAUSE_MS;

  constructor(options: FollowerOptions) {
    this.#options = options;
    this.#servers = { source: sourceServer(options.assignment.login), cluster: options.cluster };
  }

  async run(): Promise<void> {
    const { assignment, log, signal } = this.#options;
    await Promise.all([this.#work(), monitor(this.#servers, assignment.id, log, signal)]);
  }

  async #work(): Promise<void> {
    const { log, signal } = this.#options;
    while (!signal.aborted) {
      try {
        await this.#pass();
        this.#pauseMs = PAUSE_MS;
        this.#report(IDLE);
      } catch (error) {
        if (signal.aborted) return;
        const waiting = error instanceof Superseded ? null : (error as Error).message;
        if (waiting !== null && waiting !== this.#activity.waiting) log(`retrying: ${waiting}`);
        this.#pauseMs = Math.min(this.#pauseMs * 1.5, MAX_PAUSE_MS);
        this.#report({ ...IDLE, waiting });
      }
      await sleep(this.#pauseMs, undefined, { signal }).catch(() => undefined);
    }
  }

  async #pass(): Promise<void> {
    const { cluster, log, signal } = this.#options;
    const row = await briefly(cluster, signal, (session) => this.#read(session));
    const task = taskOf(row?.value);
    if (row === undefined || task === undefined) return await sleep(IDLE_MS, undefined, { signal });
    try {
      await (task === 'copying' ? this.#copy(row) : this.#follow(row.value));
    } catch (error) {
      if (!isPermanent(error)) throw error;
      await briefly(cluster, signal, async (session) => {
        // Do not mark the migration as broken if its state has changed meanwhile, as by a cutover
        // or a cancellation. That change may have caused the error.
        if ((await this.#read(session))?.sequence !== row.sequence) return;
        await record(session, row, { broken: error.message });
        log(`stopped: ${error.message}`);
      });
    }
  }

  async #copy(row: Row): Promise<void> {
    const { cluster, log, signal: stop } = this.#options;
    const { id } = row.value;
    const direction = await this.#prepare(row.value);
    const onProgress = (progress: CopyProgress): void => this.#report({ ...IDLE, copy: progress });
    // Abort the copy if the source fails over or freezes. The destination cluster is not monitored
    // here: `copy` itself handles a failover of the cluster, and checks before each write whether
    // the migration was canceled.
    await watched({ servers: [direction.origin], signal: stop }, (signal) =>
      copy(direction, { id, signal, onProgress }),
    );
    await briefly(cluster, stop, async (session) => {
      await beginPeriod(session, session);
      await record(session, row, { phase: 'following' });
    });
    log('the copy is complete');
  }

  async #follow(migration: Migration): Promise<void> {
    const direction = await this.#prepare(migration);
    const isCurrent = async (cluster: MigrationSession): Promise<boolean> =>
      taskOf((await this.#read(cluster))?.value) === migration.phase;
    const onLag = (lagSeconds: number): void => {
      if (lagSeconds === 0) this.#pauseMs = PAUSE_MS;
      this.#report({ ...IDLE, lagSeconds });
    };
    const watch = {
      servers: Object.values(this.#servers),
      isCurrent,
      signal: this.#options.signal,
    };
    const options = {
      onLag,
      onProgress: (progress: CopyProgress): void => this.#report({ ...IDLE, copy: progress }),
      onCursor: (cursor: Cursor): void => void (this.#cursor = cursor),
      log: (text: string): void => this.#options.log(printable(text)),
    };
    await watched(watch, (signal) => followAndRecopy(direction, { ...options, signal }));
    throw new Broken(`The ${direction.destination.kind} has no stored position to continue from.`);
  }

  #prepare(migration: Migration): Promise<Direction> {
    const { phase, databases } = migration;
    const { source, cluster } = this.#servers;
    return watched({ servers: [cluster, source], signal: this.#options.signal }, async (signal) => {
      await briefly(phase === 'promoted' ? source : cluster, signal, endAbandonedSession);
      await syncAccounts({ ...migration, source, cluster }, signal).catch((error: unknown) => {
        // If accounts cannot be synchronized, log that and keep replicating data. The cutover
        // synchronizes them again, and fails if the problem remains.
        if (!isPermanent(error)) throw error;
        this.#options.log(error.message);
      });
      if (phase === 'promoted') return { origin: cluster, destination: source, databases };
      // Read the migration's phase again, because `migrate cancel` might have run during
      // syncAccounts. Canceling drops the account that applies replicated changes. Without this
      // check, applierOn below would recreate that account.
      const row = await briefly(cluster, signal, (session) => this.#read(session));
      if (taskOf(row?.value) !== phase) throw new Superseded();
      return {
        origin: source,
        destination: await applierOn(cluster, databases, signal),
        databases,
      };
    });
  }

  async #read(cluster: MigrationSession): Promise<Row | undefined> {
    const stored = await MIGRATION.read(cluster);
    await cluster.confirm();
    const row = stored?.value.id === this.#options.assignment.id ? stored : undefined;
    const isSameTask = taskOf(row?.value) === taskOf(this.#migration);
    if (row?.value.phase !== this.#migration?.phase) this.#cursor = undefined;
    this.#migration = row?.value;
    this.#report(isSameTask ? this.#activity : IDLE);
    return row;
  }

  #report(activity: Activity): void {
    const { assignment, onStatus } = this.#options;
    this.#activity = activity;
    if (this.#migration === undefined) return onStatus(undefined);
    const { id, source, databases, wayBack, phase, isRestored = false } = this.#migration;
    const broken = isRestored ? RESTORED : (this.#migration.broken ?? null);
    const { skipped, recopy, recopied } = this.#cursor ?? {};
    onStatus({
      id,
      shard: assignment.shard,
      source,
      databases,
      wayBack,
      phase,
      broken,
      ...activity,
      ...(skipped && { skipped }),
      ...(recopy && {
        recopying: recopy.tables.map(({ database, name }) => `${database}.${name}`),
      }),
      ...(recopied && { recopied }),
    });
  }
}

/**
 * Copies data or applies changes in either direction, depending on the migration's phase. Resolves
 * when aborted.
 */
export const runFollower = (options: FollowerOptions): Promise<void> => new Follower(options).run();
