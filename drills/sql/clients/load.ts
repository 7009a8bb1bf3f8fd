import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../../common/async/wait.ts';
import { Random } from '../../random.ts';
import { byStart, isProgress, type History, type Profile } from '../history.ts';
import { readAllBalances } from './balances.ts';
import { Client } from './client.ts';
import { CYCLE_MS, EXTENDED_ROLES, readEverything, ROLES, TRUNCATER, type Role } from './roles.ts';
import { Round } from './round.ts';
import { createTables } from './schema.ts';
import { Session, type Endpoint } from './session.ts';

export interface SqlLoadOptions {
  readonly endpoints: readonly Endpoint[];
  readonly seed: number;
  /** A monotonic clock in milliseconds, the same as for faults and statuses. */
  readonly now: () => number;
  readonly signal?: AbortSignal;
  /** Divides the clients' pauses. Default: 1, about 40 operations a second on each endpoint. */
  readonly speed?: number;
  /**
   * Adds generated schemas, XA transactions and one-time events. The account then needs all
   * privileges on its database, and `XA_RECOVER_ADMIN`.
   */
  readonly isExtended?: boolean;
}

const RECONNECT_MS = 500;
const SETUP_TIMEOUT_MS = 60_000;
const FINAL_READS_TIMEOUT_MS = 60_000;
/** A replica may lag by two seconds, and so may lack the new tables for that long. */
const READ_PORT_DELAY_MS = 2500;

/**
 * Replaces the `consistency_*` tables in the endpoints' database, and starts the first round.
 * @throws TimeoutError if the tables cannot be created
 */
export async function startSqlLoad(options: SqlLoadOptions): Promise<SqlLoad> {
  const { endpoints, signal } = options;
  const [first] = endpoints;
  if (first === undefined) throw new Error('The SQL load needs at least one endpoint.');
  const sql = new Session();
  const what = `Creating the checker's tables through ${first.name}`;
  await until(
    { what, timeoutMs: SETUP_TIMEOUT_MS, everyMs: RECONNECT_MS, ...(signal && { signal }) },
    async () => {
      await sql.open(first);
      await createTables(sql);
      return true;
    },
  ).finally(() => sql.close());
  return new SqlLoad(options, first);
}

/** Long-lived clients on every endpoint. They reconnect by themselves. */
export class SqlLoad {
  readonly #options: SqlLoadOptions;
  readonly #stopping = new AbortController();
  readonly #signal: AbortSignal;
  readonly #clients: Client[] = [];
  readonly #finalReaders: readonly Client[];
  readonly #loops: Promise<void>[] = [];
  #round: Round;

  constructor(options: SqlLoadOptions, first: Endpoint) {
    const { endpoints, now, signal } = options;
    this.#options = options;
    this.#signal = AbortSignal.any([this.#stopping.signal, ...(signal ? [signal] : [])]);
    setMaxListeners(0, this.#signal);
    this.#signal.addEventListener('abort', () => this.#clients.forEach(({ sql }) => sql.close()));
    this.#round = new Round(1, 'steady', now());
    this.#finalReaders = endpoints.map((endpoint) => this.#newClient('final reads', endpoint));
    for (const endpoint of endpoints) for (const role of ROLES) this.#start(role, endpoint);
    this.#start(TRUNCATER, first);
    if (options.isExtended !== true) return;
    for (const endpoint of endpoints)
      for (const role of EXTENDED_ROLES) this.#start(role, endpoint);
  }

  /** The profile of the current round. */
  get profile(): Profile {
    return this.#round.profile;
  }

  /** The start of the round's latest acknowledged change through an endpoint, or -Infinity. */
  lastWriteMs(endpoint: string): number {
    const { operations } = this.#round;
    return (
      operations.findLast((one) => one.endpoint === endpoint && isProgress(one))?.startMs ??
      -Infinity
    );
  }

  /** Resumes the clients on fresh keys. Does nothing while a round is running. */
  startRound(profile: Profile = 'steady'): void {
    const { hasEnded, number } = this.#round;
    if (hasEnded) this.#round = new Round(number + 1, profile, this.#options.now());
  }

  /**
   * Pauses the clients, waits for their operations in flight, and reads the round's keys once more.
   * The connections stay open. Call it after the round's faults have ended.
   * @throws the reason for which the load has stopped, if it has
   */
  async endRound(): Promise<History> {
    const round = this.#round;
    round.hasEnded = true;
    const toMs = this.#options.now();
    await Promise.all(round.inFlight);
    const hasFinalReads = await this.#readFinalState(round);
    return {
      round: round.number,
      profile: round.profile,
      endpoints: this.#options.endpoints.map(({ name }) => name),
      fromMs: round.fromMs,
      toMs,
      hasFinalReads,
      operations: round.operations.sort(byStart),
    };
  }

  /** Closes all connections, and discards the current round. The tables remain. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    await Promise.all(this.#loops);
  }

  #newClient(name: string, endpoint: Endpoint, settings?: string): Client {
    const { seed, now, speed = 1 } = this.#options;
    const random = new Random(seed, 1001 + this.#clients.length);
    const signal = this.#signal;
    const client = new Client({ name, endpoint, settings, random, now, speed, signal });
    this.#clients.push(client);
    return client;
  }

  #start(role: Role, endpoint: Endpoint): void {
    const port = role.usesReadPort === true ? endpoint.readPort : endpoint.port;
    if (port === undefined) return;
    const client = this.#newClient(role.name, { ...endpoint, port }, role.settings);
    this.#loops.push(
      this.#loop(client, role).catch((error: unknown) => this.#stopping.abort(error)),
    );
  }

  async #loop(client: Client, role: Role): Promise<void> {
    if (role.usesReadPort === true) await this.#sleep(READ_PORT_DELAY_MS);
    for (;;) {
      await client.think(role.pauseMs);
      await this.#untilWindow(role);
      if (this.#signal.aborted) return;
      const round = this.#round;
      if (round.hasEnded) continue;
      const turn = this.#takeTurn(client, role, round);
      round.inFlight.add(turn);
      await turn;
      round.inFlight.delete(turn);
      if (!client.sql.isOpen) await this.#sleep(RECONNECT_MS);
    }
  }

  async #takeTurn(client: Client, role: Role, round: Round): Promise<void> {
    if (await client.connect(round)) await role.turn(client, round);
  }

  async #untilWindow({ windowMs }: Role): Promise<void> {
    if (windowMs === undefined || this.profile !== 'truncating') return;
    const [from, to] = windowMs;
    const phase = this.#options.now() % CYCLE_MS;
    if (phase < from || phase > to) await this.#sleep((from - phase + CYCLE_MS) % CYCLE_MS);
  }

  async #readFinalState(round: Round): Promise<boolean> {
    const { now, isExtended = false } = this.#options;
    for (const deadline = now() + FINAL_READS_TIMEOUT_MS; now() < deadline;) {
      for (const client of this.#finalReaders) {
        this.#signal.throwIfAborted();
        const isRead =
          (await client.connect(round)) &&
          (await readEverything(client, round)) &&
          (!isExtended || (await readAllBalances(client, round)));
        // After XA, the gateway would close this session at the next failover.
        if (isExtended) client.sql.close();
        if (isRead) return true;
      }
      await this.#sleep(RECONNECT_MS);
    }
    return false;
  }

  #sleep(delayMs: number): Promise<void> {
    return sleep(delayMs, undefined, { signal: this.#signal });
  }
}
