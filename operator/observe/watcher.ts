import { Latency } from '../../common/mysql-client/topology/latency.ts';
import type { MemberAddress } from '../../common/mysql/members.ts';
import type { ProxyRoute } from '../../common/mysql/sync-proxy.ts';
import type { Contact, MemberStatus } from '../decide/observation.ts';
import {
  codeOf,
  errnoOf,
  type Login,
  type OpenSession,
  type Row,
  type AdminSession,
} from '../mysql/session.ts';
import { isDiskFull, syncsWithoutCommits } from '../mysql/status/full-disk.ts';
import { WAS_RESET, wasResetBetween } from '../mysql/status/gap.ts';
import { askStatus } from '../mysql/status/status.ts';
import type { Clock, SyncProxyAccess } from '../ports.ts';
import { untilExitReported } from './exit.ts';

/** Timeout for a status poll, after which the connection is closed, ms. */
const RESPONSE_MS = 1000;
/**
 * The timeout for retrying a poll on an overloaded member. It is longer than usual, because
 * abandoned polls would add to the member's load.
 */
const BUSY_RESPONSE_MS = 8000;
/** A member is silent if its last response is older than this, ms. Polls run every 250 ms. */
const FRESH_MS = 600;
/** How late a round of polls may be without being taken for the next one, ms. */
const JITTER_MS = 100;
/** Retries after a lost connection. Their delays of 1, 2, … ms span about one poll interval. */
const QUICK_RETRIES = 20;
/**
 * The statement that detects a shutdown, by being interrupted. A short sleep is repeated instead of
 * one long sleep, because tools such as mydumper refuse to run alongside a long-running query.
 */
const SLEEP = 'DO SLEEP(10)';
/**
 * Timeout for the `SLEEP` statement, ms. The timeout can be long, because the status polls already
 * detect an unresponsive member.
 */
const SLEEP_TIMEOUT_MS = 7_200_000;
/** The minimum interval between attempts to open the connection that detects a shutdown, ms. */
const SLEEP_AGAIN_MS = 1000;

/** How long a member has to disprove a report of its exit, ms. */
const DISPROOF_MS = 20;

const ER_SERVER_SHUTDOWN = 1053;
/**
 * DNS errors: the name is unknown, as for a pod that has no node yet, or the DNS server does not
 * respond.
 */
const NO_NAME = new Set(['ENOTFOUND', 'EAI_AGAIN']);

/** Options for {@link MemberWatcher}. */
export interface WatcherOptions {
  readonly member: MemberAddress;
  readonly login: Login;
  /** The number of members in the cluster. */
  readonly members: number;
  /** The routes of the member's sync proxy. */
  readonly routes?: readonly ProxyRoute[] | undefined;
  readonly untilExit?: SyncProxyAccess['untilExit'];
  readonly open: OpenSession;
  readonly clock: Clock;
  /** Called when something has changed that may need a decision at once. */
  readonly nudge: () => void;
  /** Whether the member is known to be overloaded. */
  readonly isBusy?: () => boolean;
}

type Trouble = Extract<Contact, { kind: 'refused' | 'stopping' | 'unusable' }>;

/**
 * Polls one member's status on its admin port, and changes nothing. A second connection runs SLEEP
 * continuously to detect a shutdown: mysqld interrupts running statements immediately, but closes
 * idle connections only seconds later.
 */
export class MemberWatcher {
  readonly member: MemberAddress;
  latency = new Latency();
  readonly #options: WatcherOptions;
  #session: AdminSession | undefined;
  /** The poll in flight. */
  #polling: Promise<void> | undefined;
  #trouble: Trouble | undefined;
  #status: MemberStatus | undefined;
  /**
   * The `server_uuid` that the member had when the watcher noticed a reset of its GTID set. This
   * field remembers the reset until the member is durably marked for a re-seed (replacement of its
   * data by a clone).
   */
  #resetUuid: string | undefined;
  #isFresh = false;
  /** Polls that have failed in a row. */
  #failures = 0;
  /** The error code of the last poll, or ''. */
  #code = '';
  /** The current pause between polls, and the longest one since the last response, ms. */
  #pauseMs = 0;
  #pausedMs = 0;
  #askedAt = 0;
  #respondedAt: number;
  #openedAt: number | undefined;
  #sleeper: AdminSession | undefined;
  #sleepsSince = -Infinity;
  #stopped = false;

  constructor(options: WatcherOptions) {
    this.#options = options;
    this.member = options.member;
    this.#respondedAt = options.clock.now();
  }

  /** The member's last status, however old. */
  get status(): MemberStatus | undefined {
    return this.#status;
  }

  /** When the last successful poll was sent and returned, on the operator's monotonic clock, ms. */
  get times(): { readonly askedAt: number; readonly respondedAt: number } {
    return { askedAt: this.#askedAt, respondedAt: this.#respondedAt };
  }

  /** When the member last accepted a login, on the monotonic clock; undefined if it never has. */
  get openedAt(): number | undefined {
    return this.#openedAt;
  }

  /** Whether the member is currently responding, and if not, why. */
  contact(): Contact {
    if (this.#trouble !== undefined) return this.#trouble;
    const forMs = this.#options.clock.now() - this.#respondedAt;
    const isRecent = forMs <= FRESH_MS + this.#pausedMs + this.latency.graceMs;
    const isResponding = this.#session !== undefined && this.#isFresh && isRecent;
    return isResponding ? { kind: 'answers' } : { kind: 'silent', forMs, code: this.#code };
  }

  /**
   * Forgets the member's recent poll errors, and restarts the timer that measures how long the
   * member has been unresponsive. Called after the operator itself has stalled, which makes both
   * unreliable. The member counts as responsive only after its next response.
   */
  discard(): void {
    this.#respondedAt = this.#options.clock.now();
    this.#trouble = undefined;
    this.#isFresh = false;
  }

  /**
   * Runs the poll of a round, or skips it if the last poll was at most `pauseMs` ago. The pause does
   * not count as silence.
   */
  pollAfter(pauseMs: number): void {
    this.#pauseMs = pauseMs;
    this.#pausedMs = Math.max(this.#pausedMs, pauseMs);
    const isEarly = this.#options.clock.now() - this.#askedAt < pauseMs + JITTER_MS;
    if (pauseMs === 0 || !isEarly) void this.poll();
  }

  /** Polls the status, or joins the poll that is already in flight. Never rejects. */
  poll(): Promise<void> {
    if (this.#stopped) return Promise.resolve();
    this.#polling ??= this.#ask().then(() => {
      this.#polling = undefined;
    });
    return this.#polling;
  }

  /** Waits for the poll in flight, then polls again. Never rejects. */
  async pollAfresh(): Promise<void> {
    await this.#polling;
    await this.poll();
  }

  /** Permanently closes the polling connection and the connection that detects a shutdown. */
  stop(): void {
    this.#stopped = true;
    this.#session?.end();
    this.#sleeper?.end();
  }

  /** Runs one status poll, and records its result or failure. Never rejects. */
  async #ask(): Promise<void> {
    try {
      const session = (this.#session ??= await this.#connect());
      const { clock, members, routes, isBusy } = this.#options;
      const askedAt = clock.now();
      const timeoutMs = this.#failures > 0 && isBusy?.() === true ? BUSY_RESPONSE_MS : RESPONSE_MS;
      const run = (sql: string): Promise<readonly Row[]> => session.query(sql, timeoutMs);
      let status = await askStatus(run, members, routes);
      if (this.#status !== undefined && syncsWithoutCommits(this.#status, status))
        status = {
          ...status,
          isDiskFull: this.#status.isDiskFull === true || (await isDiskFull(run)),
        };
      this.#responded(status, askedAt);
      if (askedAt - this.#sleepsSince > SLEEP_AGAIN_MS) void this.#watchShutdown(askedAt);
    } catch (error) {
      this.#failed(error);
    }
  }

  #responded(response: MemberStatus, askedAt: number): void {
    const before = this.#status;
    if (response.isGivenUp) this.#resetUuid = undefined;
    else if (before !== undefined && wasResetBetween(before, response))
      this.#resetUuid = response.serverUuid;
    const status =
      response.serverUuid === this.#resetUuid ? { ...response, gap: WAS_RESET } : response;
    const hasChanged =
      this.#trouble !== undefined ||
      !this.#isFresh ||
      before === undefined ||
      differs(before, status);
    this.#trouble = undefined;
    this.#failures = 0;
    this.#code = '';
    this.#status = status;
    this.#isFresh = true;
    this.#pausedMs = this.#pauseMs;
    this.#askedAt = askedAt;
    this.#respondedAt = this.#options.clock.now();
    this.latency.record(this.#respondedAt - askedAt);
    if (hasChanged) this.#options.nudge();
  }

  #failed(error: unknown): void {
    const before = this.#trouble?.kind;
    this.#failures += 1;
    this.#code = codeOf(error);
    this.#session?.end();
    this.#session = undefined;
    // A member that reported a shutdown stays `stopping`, even once it refuses connections.
    if (before !== 'stopping') this.#trouble = troubleOf(error);
    if (this.#trouble?.kind !== before) this.#options.nudge();
    // After a DNS error, wait for the next regular poll. Rapid retries would delay the lookups of
    // the other members.
    if (this.#stopped || this.#trouble !== undefined || NO_NAME.has(this.#code)) return;
    // Retry quickly: a dying mysqld closes its sockets one by one, and only a refused connection
    // proves the crash. The retries must end, or each regular poll would add another endless series.
    if (this.#failures <= QUICK_RETRIES)
      this.#options.clock.after(this.#failures, () => void this.poll());
  }

  async #connect(): Promise<AdminSession> {
    const startedAt = this.#options.clock.now();
    const session = await this.#open();
    this.#openedAt = this.#options.clock.now();
    this.latency.record(this.#openedAt - startedAt);
    void session.lost.then(() => {
      if (this.#session === session) this.#session = undefined;
      this.#options.nudge();
      return this.poll();
    });
    void this.#watchExit(session);
    return session;
  }

  /** Notices a crash before the session is lost, which takes long if mysqld has much memory. */
  async #watchExit(session: AdminSession): Promise<void> {
    const { untilExit, clock, nudge } = this.#options;
    if (untilExit === undefined) return;
    while (await untilExitReported(session, untilExit, clock)) {
      const timeout = clock.sleep(DISPROOF_MS + this.latency.graceMs).then(() => true);
      const isSilent = await Promise.race([this.pollAfresh().then(() => false), timeout]);
      if (!isSilent || this.#session !== session) continue;
      this.#trouble ??= { kind: 'refused', isExiting: true };
      nudge();
    }
  }

  async #open(): Promise<AdminSession> {
    const { open, login } = this.#options;
    const session = await open({
      member: this.member,
      login,
      via: 'admin',
      deadlineMs: RESPONSE_MS,
    });
    if (this.#stopped) session.end();
    return session;
  }

  /** Keeps a SLEEP running, and polls as soon as a shutdown interrupts it. */
  async #watchShutdown(now: number): Promise<void> {
    if (this.#sleeper?.alive === true || this.#stopped) return;
    // Prevent a second login while this one is in flight.
    this.#sleepsSince = Infinity;
    try {
      const sleeper = await this.#open().finally(() => (this.#sleepsSince = now));
      this.#sleeper = sleeper;
      // Repeat the SLEEP until it fails. An interrupted SLEEP can report success during a shutdown,
      // but the next SLEEP then fails at once.
      do await sleeper.query(SLEEP, SLEEP_TIMEOUT_MS);
      while (this.#sleeper === sleeper);
      sleeper.end();
      return;
    } catch {
      // Ignore the error: the poll below determines the member's state.
    }
    this.#sleeper?.end();
    this.#sleeper = undefined;
    await this.poll();
  }
}

/**
 * Classifies the error of a failed poll. Returns undefined if the error shows only that MySQL did
 * not respond.
 */
function troubleOf(error: unknown): Trouble | undefined {
  if (codeOf(error) === 'ECONNREFUSED') return { kind: 'refused' };
  const errno = errnoOf(error);
  if (errno === ER_SERVER_SHUTDOWN) return { kind: 'stopping' };
  if (errno === undefined) return undefined;
  return { kind: 'unusable', problem: error instanceof Error ? error.message : String(error) };
}

/**
 * The status fields whose change triggers an immediate decision. GTID sets and ages are left out,
 * because they change constantly.
 */
const factsOf = (status: MemberStatus): readonly unknown[] => [
  status.serverUuid,
  status.readOnly,
  status.superReadOnly,
  status.offline,
  status.source,
  status.receiver.state,
  status.receiver.host,
  status.receiver.port,
  status.applier.running,
  status.applier.error,
  status.row?.epoch,
  status.promise?.epoch,
  status.promise?.own,
  status.unsafe.length,
];

function differs(a: MemberStatus, b: MemberStatus): boolean {
  const after = factsOf(b);
  return factsOf(a).some((fact, index) => fact !== after[index]);
}
