import type { GatewayBed } from '../harness/gateway.ts';
import { Client } from './client/client.ts';
import { Contention, CONTENTION_SCHEMA } from './contention.ts';
import { judge, type Finding, type Verdict } from './judge/verdict.ts';
import { Run } from './run.ts';
import { hasFault, type Mode, type ScriptedSession, type Timing } from './script.ts';
import { mapOnPrimary, onPrimary, settle, startBed } from './servers/cluster.ts';
import { Databases } from './servers/databases.ts';
import { kill, switchover } from './servers/faults.ts';
import { divergentDatabases } from './servers/replicas.ts';
import { Stock } from './servers/stock.ts';

export interface Round {
  readonly verdicts: readonly Verdict[];
  /** Invariant violations in the sessions that compete for locks (see `contention.ts`). */
  readonly violations: readonly Finding[];
  readonly contendedCommits: number;
}

const DIVERGENCE: Finding = {
  kind: 'silent',
  field: 'replica',
  text: 'The members have different rows',
};

/** Compares a cluster behind two gateways with a standalone MySQL server, the stock server. */
export class Oracle {
  readonly stock: Stock;
  readonly bed: GatewayBed;
  readonly #databases = new Databases();

  private constructor(stock: Stock, bed: GatewayBed) {
    this.stock = stock;
    this.bed = bed;
  }

  /** Starts the stock server and the cluster. */
  static async start(): Promise<Oracle> {
    const [stock, bed] = await Promise.all([
      // Give the stock server the same foreign key option as the cluster's members. Without the
      // option, MySQL 9.7.4 skips foreign key actions in REPLACE.
      Stock.start(['--loose-innodb-native-foreign-keys=ON']),
      startBed(),
    ]);
    await bed.asRoot(CONTENTION_SCHEMA);
    return new Oracle(stock, bed);
  }

  /**
   * Runs all sessions through the gateway while one fault is injected, and compares each session's
   * results with the stock server's.
   */
  async round(mode: Mode, sessions: readonly ScriptedSession[]): Promise<Round> {
    const { bed, stock } = this;
    const runs = await this.#connect(mode, sessions);
    await Promise.all(runs.map((run) => run.advance(run.session.at)));

    const contention = new Contention();
    if (hasFault(mode)) {
      await contention.start(bed);
      const waiting = Map.groupBy(runs, ({ session }) => session.timing);
      await (mode === 'kill' ? kill : switchover)(bed, (timing: Timing) => {
        const due = waiting.get(timing) ?? [];
        for (const run of due) void run.advance(run.session.at + 1);
        waiting.delete(timing);
        return due.length;
      });
    }
    await Promise.all(runs.map((run) => run.advance(Infinity).then(() => run.client.end())));
    await contention.stop();

    const names = runs.map(({ database }) => database.database);
    const divergent = mode === 'write-port' ? await divergentDatabases(bed, names) : [];
    const ended = await mapOnPrimary(bed, runs, async (root, run) => ({
      session: run.session,
      sent: run.sent,
      responses: run.responses,
      tables: await this.#databases.release(root, run.database),
    }));
    const violations = await onPrimary(bed, (root) => contention.check(root));
    const [judged] = await Promise.all([
      Promise.all(ended.map((seen) => judge(seen.session, seen, (script) => stock.run(script)))),
      onPrimary(bed, (root) => this.#databases.endRound(root)),
    ]);
    await stock.endRound();
    const verdicts = judged.map((verdict, index) =>
      divergent.includes(names[index] ?? '') ? { ...verdict, finding: DIVERGENCE } : verdict,
    );
    return { verdicts, violations, contendedCommits: contention.commits };
  }

  async stop(): Promise<void> {
    await Promise.all([this.stock.stop(), this.bed.stop()]);
  }

  async #connect(mode: Mode, sessions: readonly ScriptedSession[]): Promise<readonly Run[]> {
    const port = mode === 'read-port' ? this.bed.readPort : this.bed.port;
    const lent: Pick<Run, 'session' | 'database'>[] = [];
    await onPrimary(this.bed, async (root) => {
      for (const session of sessions)
        lent.push({ session, database: await this.#databases.reserve(root, session.script) });
    });
    await mapOnPrimary(this.bed, lent, (root, { session, database }) =>
      this.#databases.fill(root, database, session.script),
    );
    await settle(this.bed);
    const runs: Run[] = [];
    // Connect only a few clients at a time, so that most logins happen after MySQL has cached the
    // account's password. If all clients connected at once, each would need the slow full
    // authentication.
    const queue = lent.entries();
    const connect = async (): Promise<void> => {
      for (const [index, { session, database }] of queue) {
        const client = await Client.connect({ ...database, port }, session.script.capabilities);
        runs[index] = new Run(session, database, client);
      }
    };
    await Promise.all(Array.from({ length: 6 }, connect));
    return runs;
  }
}
