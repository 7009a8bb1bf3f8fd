import { until } from '../../common/async/wait.ts';
import { RETRYABLE } from '../../common/mysql/retryable-errors.ts';
import type { CommandHandler } from '../../common/system/status-server.ts';
import type { Context } from '../act/context.ts';
import { servingPrimary } from '../decide/roles.ts';
import { printable } from '../diagnose/text.ts';
import type { ControlLoop } from '../loop.ts';
import { adminSession, pollMember, type Access } from '../mysql/poller.ts';
import { errnoOf, type AdminSession } from '../mysql/session.ts';
import { committedBy } from './attribution.ts';
import { readEventStatements } from './binlog.ts';
import { CLOCK_SKEW_SECONDS, readEventHistory } from './event-commits.ts';
import { keyOf, type EventRecord, type ScheduledEvent } from './events.ts';
import { planFor, type Restoration } from './plan.ts';
import {
  deleteRecords,
  endHold,
  hasStarted,
  isHeld,
  limitLockWaits,
  readEvents,
  readIndirections,
  readRecords,
  readScheduler,
  readSuspect,
  readWorkers,
  setStatus,
  startScheduler,
  stopScheduler,
  writeRecords,
} from './statements.ts';
import { trace } from './trace.ts';

const POLL_MS = 1000;
/**
 * Transient errors, which occur on a lock wait timeout, or while the member is being demoted or
 * shut down.
 */
const TRANSIENT = new Set<number>([
  RETRYABLE.serverShutdown,
  RETRYABLE.lockWaitTimeout,
  RETRYABLE.readOnlyOption,
  RETRYABLE.queryInterrupted,
]);
/** The number of distinct errors after which one may be logged again. */
const ERRORS_KEPT = 1000;

/** The hold that a restore puts on scheduled events. */
export interface EventHold {
  readonly isHeld: () => boolean;
  /** Handles `holdfast resume --events`. */
  readonly release: CommandHandler;
}

interface Release {
  outcome?: string;
}

const RELEASE_MS = 15_000;

/** Runs scheduled events on the primary and nowhere else, until the signal is aborted. */
export function keepEventsRunning(
  { context, loop }: { readonly context: Context; readonly loop: ControlLoop },
  access: Access,
  signal: AbortSignal,
): EventHold {
  const reconcilers: EventReconciler[] = [];
  for (const member of context.platform.members) {
    const reconciler = new EventReconciler(context, loop, member.name, () =>
      adminSession(access, member),
    );
    reconcilers.push(reconciler);
    void pollMember(access, member, {
      signal,
      poll: (session) => reconciler.reconcile(session).then(() => POLL_MS),
      failed: (error) => reconciler.report(error),
      isResting: () => reconciler.isResting,
    });
  }
  return {
    isHeld: () => reconcilers.some(({ isHolding }) => isHolding),
    release: async () => {
      const request: Release = {};
      for (const reconciler of reconcilers) reconciler.releases.add(request);
      const wait = { what: 'Releasing scheduled events', timeoutMs: RELEASE_MS };
      try {
        return { text: await until(wait, () => request.outcome) };
      } catch (cause) {
        throw new Error(
          'Cannot release scheduled events: the operator is paused, or no primary accepts writes. Check npx holdfast status, then retry.',
          { cause },
        );
      } finally {
        for (const reconciler of reconcilers) reconciler.releases.delete(request);
      }
    },
  };
}

/**
 * Reconciles the scheduled events of one member. Replication does not preserve whether an event is
 * enabled. Each event's status is therefore recorded in a replicated table on the primary, and
 * restored from that table on the next primary. Changes that were too recent to be recorded are
 * looked up in the new primary's binary logs.
 */
class EventReconciler {
  /** The pending requests to end a hold, which the primary's reconciler answers. */
  readonly releases = new Set<Release>();
  readonly #context: Context;
  readonly #loop: ControlLoop;
  readonly #member: string;
  readonly #open: () => Promise<AdminSession>;
  /** For each one-time event that has begun, the runs that were in progress when it was noticed. */
  #workers = new Map<string, readonly number[]>();
  readonly #prepared = new WeakSet<AdminSession>();
  /**
   * The scheduled events whose status was not found in the binary logs, keyed by name and time of
   * last change. The search is not repeated for them.
   */
  #unknown = new Set<string>();
  readonly #reported = new Set<string>();
  /**
   * Whether the table that records the status of scheduled events may have rows. Reading the table
   * is skipped while it is known to be empty and no scheduled events exist.
   */
  #hasRecords = true;
  #isHeld = false;

  constructor(
    context: Context,
    loop: ControlLoop,
    member: string,
    open: () => Promise<AdminSession>,
  ) {
    this.#context = context;
    this.#loop = loop;
    this.#member = member;
    this.#open = open;
  }

  /** Whether nothing can change without a write: this member is idle, and runs no event. */
  get isResting(): boolean {
    const { watch } = this.#context;
    if (this.releases.size > 0) return false;
    return watch.isResting(this.#member) || (watch.pace === 'resting' && !this.#hasRecords);
  }

  get isHolding(): boolean {
    return this.#isHeld && servingPrimary(this.#context.watch.known())?.name === this.#member;
  }

  get #mayAct(): boolean {
    return this.#context.locks.leads && !this.#context.platform.paused();
  }

  /**
   * Whether this member is the serving primary and this operator may act. Checked before every
   * write, because the operator's account can write in spite of `read_only`.
   */
  get #mayWrite(): boolean {
    return (
      this.#mayAct &&
      servingPrimary(this.#context.watch.known())?.name === this.#member &&
      !this.#loop.isChangePending
    );
  }

  async reconcile(session: AdminSession): Promise<void> {
    if (!this.#mayAct) return;
    if (!this.#prepared.has(session)) await limitLockWaits(session);
    this.#prepared.add(session);
    const { setting, isRunning, isOpen } = await readScheduler(session);
    // Turn the event scheduler off unless this member is the writable primary. Otherwise MySQL
    // would start the scheduler midway through the member's promotion, when super_read_only is
    // turned off.
    if (!isOpen && setting === 'ON') await stopScheduler(session);
    if (!isOpen || !this.#mayWrite) return;
    const events = await readEvents(session);
    this.#unknown = this.#unknown.intersection(new Set(events.map(versionOf)));
    const records = events.length > 0 || this.#hasRecords ? await readRecords(session) : [];
    this.#hasRecords = events.length + records.length > 0;
    // MySQL would repeat a first run that the previous primary has begun in this very second.
    if (!isRunning && events.some(({ isRecurring, dueIn }) => isRecurring && dueIn === 0)) return;
    const inProgress = await this.#inProgress(session, events);
    const { restore, lookUp, record, forget } = planFor(events, records, { isRunning, inProgress });
    this.#isHeld = !isRunning && (await isHeld(session));
    // An enabled event must be settled before the scheduler starts. The others must wait for it,
    // because at its start it discards any one-time event that this member has ever run.
    const early = restore.filter(({ event }) => event.status === 'ENABLED');
    await this.#restoreAll(session, early);
    if (this.releases.size > 0 && this.#mayWrite) await this.#release(session);
    const mayStart = !isRunning && !this.#isHeld && setting !== 'DISABLED';
    if (mayStart && this.#mayWrite) await startAndWait(session);
    await this.#restoreAll(
      session,
      restore.filter((one) => !early.includes(one)),
    );
    if (record.length > 0 && this.#mayWrite) await writeRecords(session, record);
    await this.#lookUp(session, lookUp, records);
    if (forget.length > 0 && this.#mayWrite) await deleteRecords(session, forget);
  }

  /** Returns the one-time events that have begun, and may not have ended. */
  async #inProgress(
    session: AdminSession,
    events: readonly ScheduledEvent[],
  ): Promise<readonly ScheduledEvent[]> {
    const begun = events.filter(({ hasBegun, isRecurring }) => hasBegun && !isRecurring);
    const mayRun = (event: ScheduledEvent): boolean =>
      this.#workers.get(versionOf(event))?.length !== 0;
    const now = begun.some(mayRun) ? await readWorkers(session) : [];
    const remaining = (event: ScheduledEvent): readonly number[] =>
      this.#workers.get(versionOf(event))?.filter((id) => now.includes(id)) ?? now;
    this.#workers = new Map(begun.map((event) => [versionOf(event), remaining(event)]));
    return begun.filter(mayRun);
  }

  async #release(session: AdminSession): Promise<void> {
    const wasHeld = this.#isHeld;
    if (wasHeld) await endHold(session);
    this.#isHeld = false;
    for (const request of this.releases)
      request.outcome ??= wasHeld
        ? 'Scheduled events are released. Those that are enabled run from now on.'
        : 'Scheduled events were not held.';
  }

  async #lookUp(
    session: AdminSession,
    events: readonly ScheduledEvent[],
    records: readonly EventRecord[],
  ): Promise<void> {
    const open = events.filter((event) => !this.#unknown.has(versionOf(event)));
    if (open.length === 0) return;
    const statements = await readEventStatements(session, (found) =>
      open.every((event) => trace(event, found, records).isFinal),
    );
    const found: Restoration[] = [];
    for (const event of open) {
      const { enabled } = trace(event, statements, records);
      if (enabled === undefined) this.#giveUp(event);
      else found.push({ event, enabled });
    }
    await this.#restoreAll(session, found);
  }

  /** Restores each status, but disables a one-time event that may have committed changes. */
  async #restoreAll(session: AdminSession, all: readonly Restoration[]): Promise<void> {
    // The binary logs of restored data are incomplete, and an administrator decides what runs.
    const due = all.filter(
      ({ event, enabled }) =>
        enabled && !event.isRecurring && event.dueIn <= CLOCK_SKEW_SECONDS && !this.#isHeld,
    );
    for (const { event, enabled } of all.filter((one) => !due.includes(one)))
      await this.#restore(session, event, enabled);
    if (due.length === 0) return;
    const since = Math.min(...due.map(({ event }) => event.dueAt));
    const history = await readEventHistory(session, this.#open, since);
    const indirections = await readIndirections(session);
    for (const { event } of due) {
      const suspect = await readSuspect(session, event);
      if (suspect === undefined) continue;
      const committed = committedBy(suspect, history, indirections);
      const mayRun = committed === 'nothing' || (committed === 'unknown' && event.dueIn > 0);
      await this.#restore(session, event, mayRun);
      if (!mayRun) this.#warnOfInterruption(event, committed === 'changes');
    }
  }

  #warnOfInterruption(event: ScheduledEvent, hasCommits: boolean): void {
    const reason = hasCommits
      ? 'it may have committed changes before the primary changed'
      : 'the binary logs do not show whether it has committed changes';
    this.#context.journal.warn(
      'SCHEDULED_EVENT_INTERRUPTED',
      `The one-time event ${nameOf(event)} is disabled and not repeated: ${reason}. ` +
        'Check whether its work is complete, then drop it or create it again',
    );
  }

  #giveUp(event: ScheduledEvent): void {
    this.#unknown.add(versionOf(event));
    this.#context.journal.warn(
      'SCHEDULED_EVENT_UNKNOWN',
      `The scheduled event ${nameOf(event)} does not run on ` +
        `${this.#member}: it is unknown whether it was enabled on the previous primary. ` +
        'Run ALTER EVENT with ENABLE or DISABLE, as its definer',
    );
  }

  async #restore(session: AdminSession, event: ScheduledEvent, enabled: boolean): Promise<void> {
    // Reread the event, because a user may have altered it in the meantime.
    const [now] = await readEvents(session, event);
    const isUnchanged = now?.status === event.status && now.alteredAt === event.alteredAt;
    if (!isUnchanged || !this.#mayWrite) return;
    try {
      await setStatus(session, event, enabled);
    } catch (error) {
      if (errnoOf(error) === undefined || TRANSIENT.has(errnoOf(error) ?? 0)) throw error;
      // Log the error and continue, so that one scheduled event that cannot be altered does not
      // block the others.
      return this.report(error as Error);
    }
    // This message is emitted once per enabled scheduled event. It appears only once in the
    // operator's log, because `journal` drops consecutive duplicates.
    if (enabled)
      this.#context.journal.note(
        'SCHEDULED_EVENTS_ENABLED',
        `Scheduled events are enabled on ${this.#member}`,
      );
  }

  /**
   * Logs each non-transient MySQL error once. Ignores connection errors, because the control loop
   * already reports unreachable members.
   */
  report(error: Error): void {
    const errno = errnoOf(error) ?? 0;
    const isRefusal = errno > 0 && !TRANSIENT.has(errno);
    if (!isRefusal || !this.#mayWrite || this.#reported.has(error.message)) return;
    if (this.#reported.size >= ERRORS_KEPT) this.#reported.clear();
    this.#reported.add(error.message);
    this.#context.journal.warn(
      'SCHEDULED_EVENTS_FAILED',
      `Scheduled events may not run: ${printable(error.message, 400)}`,
    );
  }
}

/** The scheduler's thread would discard a one-time event that is enabled again during its start. */
async function startAndWait(session: AdminSession): Promise<void> {
  await startScheduler(session);
  const wait = { what: 'Starting the event scheduler', timeoutMs: 10_000, everyMs: 10 };
  await until({ ...wait, failOnError: true }, () => hasStarted(session));
}

const versionOf = (event: ScheduledEvent): string => `${keyOf(event)} ${event.alteredAt}`;
const nameOf = ({ schema, name }: ScheduledEvent): string => printable(`${schema}.${name}`);
