import type { MemberAddress } from '../../common/mysql/members.ts';
import { Latency } from '../../mysql-client/latency.ts';
import type { Contact, MemberStatus } from '../decide/observation.ts';
import { isDiskFull, syncsWithoutCommits } from '../mysql/full-disk.ts';
import { WAS_RESET, wasResetBetween } from '../mysql/gap.ts';
import {
  codeOf,
  errnoOf,
  type Login,
  type OpenSession,
  type Row,
  type AdminSession,
} from '../mysql/session.ts';
import { askStatus } from '../mysql/status.ts';
import type { Clock } from '../ports.ts';

/** How long a member may take to answer. Then its connection is given up, ms. */
const RESPONSE_MS = 1000;
/** The same for the next attempt on a busy member. Abandoned polls would add to its load. */
const BUSY_RESPONSE_MS = 8000;
/** A member whose last answer is older counts as silent, ms. Members are asked every 250 ms. */
const FRESH_MS = 600;
/** Between two attempts to connect where nothing listens, ms. */
const RECONNECT_MS = 20;
/** Attempts after a lost connection that wait only 1, 2, … ms. */
const QUICK_RETRIES = 4;
/** Short, since tools such as mydumper refuse to work beside a long-running query. */
const SLEEP = 'DO SLEEP(1)';
/** Only the polls detect a silent member, so this is generous, ms. */
const SLEEP_TIMEOUT_MS = 7_200_000;
/** The least time between two connections that sleep, ms. */
const SLEEP_AGAIN_MS = 1000;

const ER_SERVER_SHUTDOWN = 1053;
/**
 * The name is unknown, as that of a pod that waits for its node, or the
 * name server does not answer.
 */
const NO_NAME = new Set(['ENOTFOUND', 'EAI_AGAIN']);

/** What {@link MemberWatcher} needs. */
export interface WatcherOptions {
  readonly member: MemberAddress;
  readonly login: Login;
  /** N. */
  readonly members: number;
  readonly open: OpenSession;
  readonly clock: Clock;
  /** Called when something has changed that may need a decision at once. */
  readonly nudge: () => void;
  /** Whether it is known to be overloaded. */
  readonly isBusy?: () => boolean;
}

type Trouble = Extract<Contact, { kind: 'refused' | 'stopping' | 'unusable' }>;

/**
 * Watches one member over a connection to its admin port. It only reports. A second
 * connection sleeps in a statement: a shutdown of mysqld ends that at once, while idle
 * connections notice it seconds later.
 */
export class MemberWatcher {
  readonly member: MemberAddress;
  readonly latency = new Latency();
  readonly #options: WatcherOptions;
  #session: AdminSession | undefined;
  /** The question that is waiting for its answer. */
  #polling: Promise<void> | undefined;
  #trouble: Trouble | undefined;
  #status: MemberStatus | undefined;
  /** The `server_uuid` under which it was seen to be reset, until the member records that. */
  #resetUuid: string | undefined;
  #isFresh = false;
  /** Polls that have failed in a row. */
  #failures = 0;
  /** The error code of the last poll, or ''. */
  #code = '';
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

  /** Its last status, however old. */
  get status(): MemberStatus | undefined {
    return this.#status;
  }

  /**
   * When the last status was asked for, and when it came, on the operator's monotonic clock, ms.
   */
  get times(): { readonly askedAt: number; readonly respondedAt: number } {
    return { askedAt: this.#askedAt, respondedAt: this.#respondedAt };
  }

  /** When it last accepted a login, on the same clock; undefined: never. */
  get openedAt(): number | undefined {
    return this.#openedAt;
  }

  /** How it answers now. */
  contact(): Contact {
    if (this.#trouble !== undefined) return this.#trouble;
    const forMs = this.#options.clock.now() - this.#respondedAt;
    const isRecent = forMs <= FRESH_MS + this.latency.graceMs;
    const responses = this.#session !== undefined && this.#isFresh && isRecent;
    return responses ? { kind: 'answers' } : { kind: 'silent', forMs, code: this.#code };
  }

  /**
   * Forgets answers and silence: the operator itself stood still. Only the
   * next answer counts again.
   */
  discard(): void {
    this.#respondedAt = this.#options.clock.now();
    this.#trouble = undefined;
    this.#isFresh = false;
  }

  /** Asks for the status, unless a question is waiting for its answer already. Never rejects. */
  poll(): Promise<void> {
    if (this.#stopped) return Promise.resolve();
    this.#polling ??= this.#ask().then(() => {
      this.#polling = undefined;
    });
    return this.#polling;
  }

  /** Waits for the question in flight, then asks again. Never rejects. */
  async pollAfresh(): Promise<void> {
    await this.#polling;
    await this.poll();
  }

  /** Ends its connections for good. */
  stop(): void {
    this.#stopped = true;
    this.#session?.end();
    this.#sleeper?.end();
  }

  /** Never rejects. */
  async #ask(): Promise<void> {
    try {
      const session = (this.#session ??= await this.#connect());
      const { clock, members, isBusy } = this.#options;
      const askedAt = clock.now();
      const timeoutMs = this.#failures > 0 && isBusy?.() === true ? BUSY_RESPONSE_MS : RESPONSE_MS;
      const run = (sql: string): Promise<readonly Row[]> => session.query(sql, timeoutMs);
      let status = await askStatus(run, members);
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
    const isNews =
      this.#trouble !== undefined ||
      !this.#isFresh ||
      before === undefined ||
      differs(before, status);
    this.#trouble = undefined;
    this.#failures = 0;
    this.#code = '';
    this.#status = status;
    this.#isFresh = true;
    this.#askedAt = askedAt;
    this.#respondedAt = this.#options.clock.now();
    this.latency.record(this.#respondedAt - askedAt);
    if (isNews) this.#options.nudge();
  }

  #failed(error: unknown): void {
    const before = this.#trouble?.kind;
    this.#failures += 1;
    this.#code = codeOf(error);
    this.#session?.end();
    this.#session = undefined;
    // A member that said that it shuts down is stopping, also when it refuses connections.
    if (before !== 'stopping') this.#trouble = troubleOf(error);
    if (this.#trouble?.kind !== before) this.#options.nudge();
    // To look up a missing name without a pause would keep the lookups of other members waiting.
    if (this.#stopped || this.#trouble?.kind === 'unusable' || NO_NAME.has(this.#code)) return;
    // A dying mysqld closes its sockets one by one, and only a refusal proves the crash.
    const isDying = this.#trouble === undefined && this.#failures <= QUICK_RETRIES;
    this.#options.clock.after(isDying ? this.#failures : RECONNECT_MS, () => void this.poll());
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
    return session;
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

  /** Keeps a statement running that only a shutdown ends before its time. */
  async #watchShutdown(now: number): Promise<void> {
    if (this.#sleeper?.alive === true || this.#stopped) return;
    // No second login begins while this one is in flight.
    this.#sleepsSince = Infinity;
    try {
      const sleeper = await this.#open().finally(() => (this.#sleepsSince = now));
      this.#sleeper = sleeper;
      // An interrupted SLEEP can succeed. In a shutdown, the next one fails at once.
      do await sleeper.query(SLEEP, SLEEP_TIMEOUT_MS);
      while (this.#sleeper === sleeper);
      sleeper.end();
      return;
    } catch {
      // Whatever ended it: the next question tells what it means.
    }
    this.#sleeper?.end();
    this.#sleeper = undefined;
    await this.poll();
  }
}

/** What an error says about the member; undefined when it only says that there was no answer. */
function troubleOf(error: unknown): Trouble | undefined {
  if (codeOf(error) === 'ECONNREFUSED') return { kind: 'refused' };
  const errno = errnoOf(error);
  if (errno === ER_SERVER_SHUTDOWN) return { kind: 'stopping' };
  if (errno === undefined) return undefined;
  return { kind: 'unusable', problem: error instanceof Error ? error.message : String(error) };
}

/** What a decision may rest on, but for transactions and ages, which change all the time. */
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
