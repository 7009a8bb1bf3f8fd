import type { ProxyRoute, SyncProxyReport } from '../../common/mysql/sync-proxy.ts';
import type { MemberStatus, Receiver, SyncProxy } from '../decide/observation.ts';
import type { Clock, SyncProxyAccess } from '../ports.ts';

/** The timeout of a poll, ms. It expires before hung commits would cause a failover. */
const RESPONSE_MS = 700;
/** How long a replica may fail to connect through its proxy to a member that responds, ms. */
const CONNECT_MS = 3000;
/** How long the proxy is avoided after that, ms. It doubles each time, up to the maximum. */
const FIRST_BACKOFF_MS = 5000;
const LONGEST_BACKOFF_MS = 300_000;

/**
 * Reports a sync in the proxy as part of receiving a transaction, like a sync in mysqld. A replica's
 * slow disk is then not mistaken for a hung commit.
 */
export function withProxySync(
  status: MemberStatus | undefined,
  proxy: SyncProxy | undefined,
): MemberStatus | undefined {
  const syncingMs = proxy?.responds === true ? proxy.report?.syncingMs : undefined;
  if (status?.receiver.isProxied !== true || typeof syncingMs !== 'number') return status;
  const queueingMs = Math.max(status.receiver.queueingMs ?? 0, syncingMs);
  return { ...status, receiver: { ...status.receiver, queueingMs } };
}

/** Polls one member's sync proxy, and determines whether the member can replicate through it. */
export class SyncProxyWatcher {
  readonly #access: SyncProxyAccess;
  readonly #clock: Clock;
  readonly #nudge: () => void;
  #isPolling = false;
  #report: SyncProxyReport | undefined;
  /** Why the last poll failed; undefined if it succeeded. */
  #pollError: string | undefined = 'not polled yet';
  #connectingSince: number | undefined;
  #backoff = { ms: 0, until: -Infinity, problem: '' };

  constructor(access: SyncProxyAccess, clock: Clock, nudge: () => void) {
    this.#access = access;
    this.#clock = clock;
    this.#nudge = nudge;
  }

  get routes(): readonly ProxyRoute[] {
    return this.#access.routes;
  }

  get state(): SyncProxy {
    const report = this.#report;
    if (this.#pollError !== undefined || report === undefined)
      return { responds: false, report, problem: `does not respond: ${this.#pollError}` };
    return { responds: true, report, problem: this.#problemIn(report), isSuspect: this.#isSuspect };
  }

  get #isSuspect(): boolean {
    return this.#clock.now() - this.#backoff.until < LONGEST_BACKOFF_MS;
  }

  #problemIn({ syncError, isStopping }: SyncProxyReport): string | undefined {
    if (syncError !== null) return `reports that ${syncError}`;
    if (isStopping) return 'is shutting down';
    return this.#clock.now() < this.#backoff.until ? this.#backoff.problem : undefined;
  }

  /** Polls the proxy, unless a poll is in flight. Never rejects. */
  async poll(graceMs: number): Promise<void> {
    if (this.#isPolling) return;
    this.#isPolling = true;
    const before = this.state.problem;
    try {
      this.#record(await this.#access.poll(RESPONSE_MS + graceMs));
    } catch (error) {
      this.#pollError = (error as NodeJS.ErrnoException).code ?? (error as Error).message;
    }
    this.#isPolling = false;
    if (this.state.problem !== before) this.#nudge();
  }

  /** Polls at once, since a sync may just have failed. A timeout shows only in the result. */
  async refresh(): Promise<SyncProxy> {
    try {
      this.#record(await this.#access.poll(RESPONSE_MS));
      return this.state;
    } catch {
      return { responds: false, report: this.#report, problem: 'does not respond' };
    }
  }

  #record(report: SyncProxyReport): void {
    if (report.syncError === null && typeof this.#report?.syncError === 'string')
      this.#avoid(`recently reported that ${this.#report.syncError}`);
    this.#report = report;
    this.#pollError = undefined;
  }

  /**
   * Detects a proxy that responds but does not work, for example because the certificate lacks its
   * host name.
   * @param receiver the member's receiver, if both the member and its source respond
   */
  checkConnection(receiver: Receiver | undefined): void {
    const now = this.#clock.now();
    const isFailing =
      receiver?.isProxied === true &&
      receiver.state === 'connecting' &&
      !receiver.isRefused &&
      this.state.problem === undefined;
    this.#connectingSince = isFailing ? (this.#connectingSince ?? now) : undefined;
    if (!isFailing || now - (this.#connectingSince ?? now) < CONNECT_MS) return;
    this.#avoid(`did not connect it to its source: ${receiver.error.slice(0, 200) || 'timed out'}`);
  }

  #avoid(problem: string): void {
    const now = this.#clock.now();
    const ms = this.#isSuspect
      ? Math.min(2 * this.#backoff.ms, LONGEST_BACKOFF_MS)
      : FIRST_BACKOFF_MS;
    this.#backoff = { ms, until: now + ms, problem };
  }
}
