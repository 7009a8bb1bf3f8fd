import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { after, test } from 'node:test';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { OPERATOR_API } from '../../../common/deployment/operator-api.ts';
import { highestRow } from '../../../operator/decide/epoch.ts';
import type { Operator } from '../../../operator/operator.ts';
import { ordersOf } from '../../../operator/orders.ts';
import {
  checkNothingLost,
  makeTable,
  sameEverywhere,
  startLoad,
  type Load,
} from '../../../operator/testing/load.ts';
import {
  anotherPrimary,
  purgeBinlogs,
  startCluster,
  stateOf,
  takeDown,
  type TestCluster,
  waitUntilHealthy,
} from '../../harness/cluster.ts';
import type { TestMember } from '../../harness/servers.ts';
import { STRICT, waitFor } from '../../harness/wait.ts';

const TIMEOUT = { timeout: 170_000 };
const RECOVERY_MS = 60_000;

/**
 * A test cluster of three members and an operator, with helpers to run SQL as root, fail over and
 * switch over.
 */
export class TestBed {
  readonly cluster: TestCluster;
  operator: Operator;
  #sessions: Connection[] = [];
  #load: Load | undefined;

  private constructor(cluster: TestCluster) {
    this.cluster = cluster;
    this.operator = cluster.operate();
  }

  static async start(): Promise<TestBed> {
    const bed = new TestBed(await startCluster());
    await makeTable(bed.cluster.member(await waitUntilHealthy(bed.operator, RECOVERY_MS)));
    await bed.run(bed.primary, 'CREATE DATABASE shop');
    await bed.replicated();
    return bed;
  }

  /**
   * The most recently promoted member, according to the epoch table, which records promotions. The
   * member is returned even while it is briefly unresponsive.
   */
  get primary(): TestMember {
    return this.cluster.member(highestRow(this.operator.loop.observe().members)?.member ?? '');
  }

  get replicas(): readonly [TestMember, TestMember] {
    const [first, second] = this.cluster.members.filter((member) => member !== this.primary);
    if (first === undefined || second === undefined) throw new Error('Expected two replicas');
    return [first, second];
  }

  /** Runs statements as root, and keeps the session open until the end of the test. */
  async hold(member: TestMember, ...statements: readonly string[]): Promise<Connection> {
    const session = await member.connectAsRoot();
    this.#sessions.push(session);
    for (const statement of ['SET ROLE ALL', ...statements]) await session.query(statement);
    return session;
  }

  /** Runs statements as root, and disconnects. */
  async run(member: TestMember, ...statements: readonly string[]): Promise<void> {
    await (await this.hold(member, ...statements)).end();
  }

  /** The rows of a query, each as an array. */
  async rows(member: TestMember, sql: string): Promise<unknown> {
    const session = await this.hold(member);
    const [rows] = await session.query<RowDataPacket[][]>({ sql, rowsAsArray: true });
    await session.end();
    return rows;
  }

  /** Calls {@link settle}, and asserts that a query returns `expected` on every member. */
  async assertEverywhere(sql: string, expected: readonly unknown[]): Promise<void> {
    await this.settle();
    for (const member of this.cluster.members)
      assert.deepEqual(await this.rows(member, sql), expected, member.name);
  }

  /**
   * Waits until a background writer, which finds the primary itself, gets more writes acknowledged.
   */
  async acceptsWrites(): Promise<void> {
    this.#load ??= startLoad(this.cluster, 1);
    await this.#load.more(10, { timeoutMs: 40_000 });
  }

  /** Waits until all members have the same transactions. Stop the writer first. */
  replicated(): Promise<void> {
    return sameEverywhere(this.cluster.members);
  }

  /** Kills the primary, and keeps it down until another member accepts writes. */
  async failOver(): Promise<void> {
    const old = this.primary;
    await takeDown(this.cluster, old);
    await anotherPrimary(this.operator, old.name);
    await this.acceptsWrites();
    this.cluster.down.delete(old.name);
  }

  /** Kills a member, and waits until it accepts logins again. */
  async restart(member: TestMember): Promise<void> {
    await member.kill('SIGKILL');
    await waitFor(
      `a restart of ${member.name}`,
      () => this.run(member).then(() => true),
      RECOVERY_MS,
      100,
    );
  }

  /** Runs a task that the operator would interfere with, and then starts a new operator. */
  async withoutOperator(task: () => Promise<void>): Promise<void> {
    await this.operator.stop();
    await task();
    this.operator = this.cluster.operate();
    await waitFor('the operator to act', () => this.operator.context.locks.leads, STRICT);
  }

  /**
   * Runs `cause`, which must trigger a re-seed, and waits until the operator has replaced the
   * replica's data.
   */
  async reseeds(replica: TestMember, cause: () => Promise<void>): Promise<void> {
    const uuid = async (): Promise<string> =>
      String(await this.rows(replica, 'SELECT @@server_uuid'));
    const before = await uuid();
    await cause();
    await waitFor(
      `a re-seed of ${replica.name}`,
      async () => (await uuid()) !== before,
      RECOVERY_MS,
      250,
    );
    await this.healthy();
  }

  /** Sends the operator the same request as `holdfast switchover`. */
  async switchOver(to?: TestMember): Promise<void> {
    const { context, loop } = this.operator;
    await ordersOf(context, loop)[OPERATOR_API.switchover]?.({ to: to?.name });
  }

  /** Deletes a replica's data after the binary logs have expired, and waits for the re-seed. */
  async replaceDisk(replica: TestMember): Promise<void> {
    await purgeBinlogs(this.primary);
    await takeDown(this.cluster, replica);
    rmSync(replica.dataDir, { recursive: true });
    this.cluster.down.delete(replica.name);
    await waitFor(`a copy on ${replica.name}`, () => replica.prepared.reseeded, {
      ...STRICT,
      timeoutMs: RECOVERY_MS,
    });
    await this.healthy();
  }

  async healthy(): Promise<void> {
    await waitUntilHealthy(this.operator, RECOVERY_MS);
  }

  /** Ends all sessions, and checks that every member has every acknowledged write once. */
  async settle(): Promise<void> {
    for (const session of this.#sessions.splice(0)) session.destroy();
    const load = this.#load;
    this.#load = undefined;
    if (load === undefined) await this.healthy();
    else await checkNothingLost(this.cluster, this.operator, load);
  }
}

/**
 * Returns a `test` function whose cases share one cluster. Each case must leave the cluster
 * healthy, with no acknowledged write lost. After a failure, the next case gets a new cluster.
 */
export function sharedCluster(): (name: string, replay: (bed: TestBed) => Promise<void>) => void {
  let shared: TestBed | undefined;
  after(() => shared?.cluster.stop(), TIMEOUT);
  return (name, replay) =>
    void test(name, TIMEOUT, async (context) => {
      const bed = (shared ??= await TestBed.start());
      try {
        await replay(bed);
        await bed.settle();
      } catch (error) {
        context.diagnostic(stateOf(bed.operator));
        shared = undefined;
        await bed.cluster.stop();
        throw error;
      }
    });
}
