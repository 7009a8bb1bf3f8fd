import { EPOCH_TABLE } from '../common/names.ts';
import type { Member, MemberPool } from '../mysql-client/connections.ts';
import type { Primary, Topology } from '../mysql-client/topology.ts';
import { ConnectionLost } from './errors.ts';

const QUERY = { deadlineMs: 1500 };
const WATCH_MS = 1000;

/**
 * A source sends a heartbeat when it has nothing else to send, so a replica that has applied all that
 * it has received was current then. In any case, it was current when its last transaction committed.
 */
const READ_AGE = `SELECT e.epoch, e.server_uuid AS serverUuid, 1000 * (UNIX_TIMESTAMP(NOW(6)) - GREATEST(
  IFNULL((SELECT UNIX_TIMESTAMP(LAST_HEARTBEAT_TIMESTAMP)
    FROM performance_schema.replication_connection_status
    WHERE CHANNEL_NAME = '' AND GTID_SUBSET(RECEIVED_TRANSACTION_SET, @@global.gtid_executed)), 0),
  IFNULL((SELECT MAX(UNIX_TIMESTAMP(LAST_APPLIED_TRANSACTION_IMMEDIATE_COMMIT_TIMESTAMP))
    FROM performance_schema.replication_applier_status_by_worker WHERE CHANNEL_NAME = ''), 0))) AS ageMs
FROM ${EPOCH_TABLE} e WHERE e.server_uuid <> @@server_uuid`;

const refuse = (): Promise<never> => Promise.reject(new ConnectionLost('There is no primary'));
const NO_WRITES: Primary['writes'] = { use: refuse, run: refuse };

/** Whether it describes the last primary, but has the pool of a replica. */
export const isStandIn = ({ writes }: Primary): boolean => writes === NO_WRITES;

/**
 * The replicas that serve readers while there is no primary. They have the last known epoch, and so
 * nothing that a failover could undo. Their staleness is their own report, so it needs no earlier poll.
 */
export class StandIns {
  readonly #topology: Topology;
  readonly #maxAgeMs: () => number;
  /** `at`: `performance.now()` when the primary had no more than this member has. */
  readonly #known = new Map<string, { readonly standIn: Primary; readonly at: number }>();
  #turn = 0;

  constructor(topology: Topology, maxAgeMs: () => number) {
    this.#topology = topology;
    this.#maxAgeMs = maxAgeMs;
  }

  get exist(): boolean {
    return this.#usable().length > 0;
  }

  has({ name }: Member): boolean {
    return this.#usable().some(({ pool }) => pool.member.name === name);
  }

  /** One of them, in turn. */
  next(): Primary | undefined {
    const usable = this.#usable();
    this.#turn += 1;
    return usable[this.#turn % usable.length];
  }

  /**
   * A frozen member closes no connection, and without a failover no new epoch does.
   * @param leave called when the member does not respond, and another could stand in for it
   */
  watch(member: () => Member, leave: () => void): Disposable {
    let suspect: string | undefined;
    const timer = setInterval(() => {
      const { name } = member();
      const candidates = this.#candidates();
      const isSilent = candidates.length > 0 && candidates.every((one) => one.member.name !== name);
      if (isSilent && suspect === name && this.exist) leave();
      suspect = isSilent ? name : undefined;
    }, WATCH_MS);
    return { [Symbol.dispose]: () => clearInterval(timer) };
  }

  /** Never rejects. @param seenCurrentAt when the gateway itself last saw that a member had everything */
  async poll(seenCurrentAt: (member: Member) => number): Promise<void> {
    await Promise.allSettled(
      this.#candidates().map((pool) => this.#check(pool, seenCurrentAt(pool.member))),
    );
  }

  #candidates(): readonly MemberPool[] {
    const isNeeded = this.#topology.primary() === undefined && this.#maxAgeMs() > 0;
    return isNeeded ? this.#topology.lastResort() : [];
  }

  #usable(): readonly Primary[] {
    return this.#candidates().flatMap(({ member }) => {
      const known = this.#known.get(member.name);
      return known !== undefined && performance.now() - known.at < this.#maxAgeMs()
        ? [known.standIn]
        : [];
    });
  }

  async #check(pool: MemberPool, seenCurrentAt: number): Promise<void> {
    const askedAt = performance.now();
    const row = (await pool.run(READ_AGE, [], QUERY)).sets[0]?.[0];
    // The epoch row names this member, which may open for writes at any moment.
    if (row === undefined) {
      this.#known.delete(pool.member.name);
      return;
    }
    const epoch = Number(row['epoch']);
    const serverUuid = String(row['serverUuid']);
    const ageMs = Number(row['ageMs']);
    // A fence erases the time of the last heartbeat.
    const earlier = this.#known.get(pool.member.name)?.at ?? -Infinity;
    this.#known.set(pool.member.name, {
      standIn: { epoch, serverUuid, epochTable: EPOCH_TABLE, pool, writes: NO_WRITES },
      at: Math.max(earlier, seenCurrentAt, ageMs >= 0 ? askedAt - ageMs : -Infinity),
    });
  }
}
