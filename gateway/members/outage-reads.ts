import type { Member, MemberPool } from '../../common/mysql-client/connections/connections.ts';
import { IS_STANDBY } from '../../common/mysql-client/topology/status.ts';
import type { Primary, Topology } from '../../common/mysql-client/topology/topology.ts';
import { EPOCH_TABLE } from '../../common/names.ts';
import { ConnectionLost } from '../errors.ts';

const QUERY = { deadlineMs: 1500 };
const WATCH_MS = 1000;

/**
 * Reads the milliseconds since a replica was last known to be up to date. The query uses the later
 * of two times:
 * - the last heartbeat, if the replica has applied its whole relay log. A source sends heartbeats
 * only when there is nothing else to send.
 * - the commit time of the replica's last applied transaction.
 */
const READ_AGE = `SELECT e.epoch, e.server_uuid AS serverUuid, 1000 * (UNIX_TIMESTAMP(NOW(6)) - GREATEST(
  IFNULL((SELECT UNIX_TIMESTAMP(LAST_HEARTBEAT_TIMESTAMP)
    FROM performance_schema.replication_connection_status
    WHERE CHANNEL_NAME = '' AND GTID_SUBSET(RECEIVED_TRANSACTION_SET, @@global.gtid_executed)), 0),
  IFNULL((SELECT MAX(UNIX_TIMESTAMP(LAST_APPLIED_TRANSACTION_IMMEDIATE_COMMIT_TIMESTAMP))
    FROM performance_schema.replication_applier_status_by_worker WHERE CHANNEL_NAME = ''), 0))) AS ageMs
FROM ${EPOCH_TABLE} e WHERE e.server_uuid <> @@server_uuid OR ${IS_STANDBY}`;

const refuse = (): Promise<never> => Promise.reject(new ConnectionLost('There is no primary'));
export const NO_WRITES: Primary['writes'] = { use: refuse, run: refuse };

/**
 * Whether a `Primary` object represents a replica that serves reads while there is no primary. Such
 * an object has the last primary's epoch and server UUID, but the replica's connection pool.
 */
export const isOutageReplica = ({ writes }: Primary): boolean => writes === NO_WRITES;

/**
 * Tracks the replicas that serve reads while there is no primary. A replica qualifies
 * only if it has applied the last known promotion (epoch). Other replicas might have data that a
 * failover could undo. Each replica reports its own staleness, so the gateway need not have polled
 * it before the outage.
 */
export class OutageReplicas {
  readonly #topology: Topology;
  readonly #maxAgeMs: () => number;
  /**
   * The replicas that can serve reads, by member name. `at` is when the replica was last known to
   * be up to date, in `performance.now()` time.
   */
  readonly #known = new Map<string, { readonly replica: Primary; readonly at: number }>();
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

  /**
   * Returns the next replica that can serve reads while there is no primary, in round-robin order.
   */
  next(): Primary | undefined {
    const usable = this.#usable();
    this.#turn += 1;
    return usable[this.#turn % usable.length];
  }

  /**
   * Detects that the member serving a read session has frozen. Nothing else would disconnect the
   * session: a frozen member keeps its connections open, and the gateway closes them only after a
   * failover.
   * @param leave called when the member does not respond, and another member could serve the
   * session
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

  /**
   * Updates the staleness of each replica. Never rejects.
   * @param seenCurrentAt returns when the gateway itself last saw a member up to date
   */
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
        ? [known.replica]
        : [];
    });
  }

  async #check(pool: MemberPool, seenCurrentAt: number): Promise<void> {
    const queriedAt = performance.now();
    const row = (await pool.run(READ_AGE, [], QUERY)).sets[0]?.[0];
    // No row means that the epoch table names this member as the primary. The member may accept
    // writes at any moment, so stop using it as a replica.
    if (row === undefined) {
      this.#known.delete(pool.member.name);
      return;
    }
    const epoch = Number(row['epoch']);
    const serverUuid = String(row['serverUuid']);
    const ageMs = Number(row['ageMs']);
    // `at` is when the replica was last known to be up to date. Never move `at` backward: fencing
    // erases the replica's last heartbeat time, so a later poll can overestimate the staleness.
    const earlier = this.#known.get(pool.member.name)?.at ?? -Infinity;
    this.#known.set(pool.member.name, {
      replica: { epoch, serverUuid, pool, writes: NO_WRITES },
      at: Math.max(earlier, seenCurrentAt, ageMs >= 0 ? queriedAt - ageMs : -Infinity),
    });
  }
}
