import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { FaultRecord } from '../scenario.ts';
import {
  checkHistory,
  checkProgress,
  startSqlLoad,
  type Fault,
  type Finding,
  type History,
  type SqlLoad,
  type Status,
} from '../sql/index.ts';
import { CHAOS_DATABASE, primaryOf } from '../stack/members.ts';
import type { ChosenFault } from './schedule.ts';
import { untilHealed, type Servers } from './servers.ts';
import { StatusLog } from './status-log.ts';

/** The stack's `gateway.staleReadSeconds`. The default would excuse any stale read in a round. */
export const STALE_READ_MS = 0;

const USER = 'drill_chaos';
/** How long a gateway that can work may go without a write. */
const RESUME_MS = 30_000;
/** How long the status may be `healthy` while no gateway writes. */
const DETECTION_MS = 8000;
/** How long the clients run before a fault, and after the recovery. */
const CALM_MS = 1500;
const POLL_MS = 100;

interface Options {
  readonly seed: number;
  readonly slack: number;
  readonly healMs: number;
}

/** What the SQL clients saw in one round. */
export interface SqlRound {
  readonly history: History;
  readonly faults: readonly Fault[];
  readonly statuses: readonly Status[];
  readonly findings: readonly Finding[];
  readonly evidence: readonly string[];
}

/** SQL clients on every gateway, which stay connected from round to round. */
export class SqlChecks implements AsyncDisposable {
  readonly #servers: Servers;
  readonly #gateways: readonly string[];
  readonly #options: Options;
  readonly #load: SqlLoad;
  readonly #statuses: StatusLog;
  /** The clients' clock starts with the run, so that reports show small numbers. */
  readonly #now: () => number;

  private constructor(servers: Servers, options: Options, load: SqlLoad, now: () => number) {
    this.#servers = servers;
    this.#gateways = servers.gateways.map(({ name }) => name);
    this.#options = options;
    this.#load = load;
    this.#now = now;
    this.#statuses = new StatusLog({ status: () => servers.writable.stack.status(), now });
  }

  /** Creates the clients' database and account on a new stack, and connects them. */
  static async start(servers: Servers, options: Options): Promise<SqlChecks> {
    const stage = servers.writable;
    const { stack, signal } = stage;
    const login = { user: USER, password: randomUUID(), database: CHAOS_DATABASE };
    using root = await stack.root(await primaryOf(stack, signal));
    await root.query(`CREATE DATABASE ${CHAOS_DATABASE}`);
    await root.query(`CREATE USER ${USER} IDENTIFIED BY ?`, [login.password]);
    await root.query(`GRANT ALL ON ${CHAOS_DATABASE}.* TO ${USER}`);
    await root.query(`GRANT XA_RECOVER_ADMIN ON *.* TO ${USER}`);
    const endpoints = servers.gateways.map((gateway) => ({ ...gateway, ...login }));
    const startMs = stage.now();
    const now = (): number => stage.now() - startMs;
    const load = await startSqlLoad({
      endpoints,
      seed: options.seed,
      now,
      signal,
      isExtended: true,
    });
    // Each fault starts its own round.
    await load.endRound();
    return new SqlChecks(servers, options, load, now);
  }

  /**
   * Runs the clients during a fault and the recovery, and checks their history.
   * @param onChecked receives the result, even if this method throws
   * @throws Error if the fault cannot be injected, or the stack does not recover
   */
  async observe(
    { name, fault, working = this.#gateways, isTruncating, countsAs = [] }: ChosenFault,
    onChecked: (round: SqlRound) => void,
  ): Promise<FaultRecord> {
    const { signal } = this.#servers.writable;
    this.#load.startRound(isTruncating === true ? 'truncating' : 'steady');
    await this.untilWriting(this.#gateways);
    await sleep(CALM_MS, undefined, { signal });
    const hasDiskErrors = countsAs.includes('disk error');
    const faults: Fault[] = [];
    const during = <T>(title: string, action: () => Promise<T>): Promise<T> => {
      const fromMs = this.#now();
      return action().finally(() =>
        faults.push({ name: title, fromMs, toMs: this.#now(), workingEndpoints: working }),
      );
    };
    let damage: FaultRecord | undefined;
    let healedMs: number;
    try {
      damage = await during(name, () => fault(this.#servers.writable));
      await during('recovery', () => untilHealed(this.#servers, this.#options.healMs));
      healedMs = this.#now();
      await this.untilWriting(this.#gateways);
      await sleep(CALM_MS, undefined, { signal });
    } finally {
      if (!signal.aborted)
        onChecked(await this.#check(faults, damage?.evidence ?? [], hasDiskErrors));
    }
    // The caller measures the recovery time from `lastMs`, and must not count the checks.
    return { ...damage, lastMs: damage.lastMs + this.#now() - healedMs };
  }

  /**
   * Waits until the named gateways have acknowledged new writes, and until some gateway has if the
   * status is `healthy`. Gives up once the stall is long enough for the checks to report it.
   */
  readonly untilWriting = async (gateways: readonly string[]): Promise<void> => {
    const fromMs = this.#now();
    const hasWritten = (name: string): boolean => this.#load.lastWriteMs(name) > fromMs;
    const isSettled = (): boolean =>
      gateways.every(hasWritten) &&
      (this.#gateways.some(hasWritten) || !this.#statuses.isHealthyAt(this.#now()));
    while (!isSettled() && this.#now() - fromMs <= RESUME_MS * this.#options.slack)
      await sleep(POLL_MS, undefined, { signal: this.#servers.writable.signal });
  };

  async [Symbol.asyncDispose](): Promise<void> {
    this.#statuses[Symbol.dispose]();
    await this.#load.stop();
  }

  async #check(
    faults: readonly Fault[],
    evidence: readonly string[],
    hasDiskErrors: boolean,
  ): Promise<SqlRound> {
    const { slack } = this.#options;
    const history = await this.#load.endRound();
    const statuses = this.#statuses.all.splice(0).filter(({ atMs }) => atMs >= history.fromMs);
    const limits = { resumeMs: RESUME_MS * slack, detectionMs: DETECTION_MS * slack };
    const findings = [
      ...checkHistory(history, { staleReadMs: STALE_READ_MS, hasDiskErrors }),
      ...checkProgress(history, { faults, statuses, ...limits }),
    ];
    return { history, faults, statuses, findings, evidence };
  }
}
