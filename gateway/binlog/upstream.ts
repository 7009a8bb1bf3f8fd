import { dumpRequest } from '../../common/binlog/dump-request.ts';
import { MAGIC } from '../../common/binlog/format.ts';
import type { Gtid } from '../../common/binlog/gtid-event.ts';
import { GtidTally } from '../../common/binlog/reader.ts';
import { formatGtidSet, parseGtidSet, type GtidSet } from '../../common/gtid/set.ts';
import type { Member, MemberPool } from '../../common/mysql-client/connections/connections.ts';
import type { Primary } from '../../common/mysql-client/topology/topology.ts';
import { ConnectionLost } from '../errors.ts';
import { Backend } from '../members/backend.ts';
import { isOutageReplica } from '../members/outage-reads.ts';
import { isReplaced } from '../members/primary.ts';
import { isBestStandby, isStillStandby } from '../members/standby.ts';
import { SESSION_MARK } from '../procedures/marks.ts';
import { DEFAULT_COLLATION } from '../protocol/handshake.ts';
import { integer, join } from '../protocol/packets.ts';
import { firstRow } from '../protocol/response.ts';
import type { Connector } from '../session/connection/connector.ts';
import { NON_BLOCKING, REPLICATION } from './request.ts';

/** The login timeout. A frozen member accepts connections but never responds. */
const LOGIN_MS = 10_000;
/**
 * The server ID in the gateway's binlog dump requests. All streams can share one ID, because each
 * stream sets its own `@replica_uuid`. MySQL compares server IDs only among dumps that have no
 * UUID.
 */
const SERVER_ID = 4001;

/**
 * Session settings for a binary log dump. The heartbeats let an idle member notice a closed
 * connection.
 */
const SETUP = `SET @replica_uuid = UUID(), @source_binlog_checksum = 'CRC32',
  @source_heartbeat_period = 1000000000, net_write_timeout = 3600, wait_timeout = 2147483,
  max_execution_time = 0`;

/** A connection to a member, which can serve one binary log dump. */
export interface Source {
  readonly backend: Backend;
  readonly isPrimary: boolean;
  readonly serverUuid: string;
  readonly purged: GtidSet;
}

export function dumpAfter({ backend }: Source, gtids: GtidSet, isBlocking: boolean): void {
  const request = dumpRequest(SERVER_ID, gtids);
  request.writeUInt16LE(isBlocking ? 0 : NON_BLOCKING, 1);
  backend.send([request]);
}

export function dumpFile({ backend }: Source, name: string): void {
  const fields = [integer(MAGIC, 4), integer(NON_BLOCKING, 2), integer(SERVER_ID, 4)];
  backend.send([join([REPLICATION.dump], ...fields, name)]);
}

/**
 * The gateway's connections to the members for one client's binlog stream. They last until the
 * primary changes. The connections use the client's account, but the client's user variables,
 * server ID and packets are never forwarded. So the client cannot pose as a replica, either to
 * acknowledge a commit or to make MySQL disconnect a real replica. Every method can throw
 * ConnectionLost or ServerError. For the other site's streams, a standby member can take the primary's place.
 */
export class Upstream {
  readonly #connector: Connector;
  readonly #primary: Primary;
  readonly #signal: AbortSignal;
  readonly #backends: Backend[] = [];
  readonly #stopWatching: () => void;
  #witness: Backend | undefined;

  constructor(connector: Connector, primary: Primary, signal: AbortSignal) {
    this.#connector = connector;
    this.#primary = primary;
    this.#signal = signal;
    this.#stopWatching = connector.context.topology.onChange(this.#closeObsolete);
    signal.addEventListener('abort', this.#closeObsolete);
  }

  /** The other members that may have older binary logs. */
  get others(): readonly MemberPool[] {
    const { topology } = this.#connector.context;
    if (!isOutageReplica(this.#primary)) return topology.replicas();
    return topology.standbys().flatMap(({ pool }) => (pool === this.#primary.pool ? [] : [pool]));
  }

  /** Connects to the first member that satisfies `fits`, starting with the primary. */
  async find(fits: (source: Source) => boolean): Promise<Source | undefined> {
    const { identity } = this.#connector;
    for (const pool of [this.#primary.pool, ...this.others]) {
      const backend = await this.#connect(pool.member);
      // Tag the connection with the connection ID that the gateway gave the client, so that a KILL
      // of that ID can find this binlog stream.
      await backend.query(`SET @${SESSION_MARK}${identity.id} = 1`);
      const [serverUuid = '', purged = ''] = firstRow(
        await backend.query('SELECT @@server_uuid, @@global.gtid_purged'),
      );
      const isPrimary = pool === this.#primary.pool;
      const source = { backend, isPrimary, serverUuid, purged: parseGtidSet(purged) };
      if (fits(source)) return source;
      await backend.quit();
    }
    return undefined;
  }

  /** The primary's GTID sets. */
  async history(): Promise<{ readonly executed: GtidSet; readonly purged: GtidSet }> {
    const witness = await this.#onPrimary();
    const [executed = '', purged = ''] = firstRow(
      await witness.query('SELECT @@global.gtid_executed, @@global.gtid_purged'),
    );
    return { executed: parseGtidSet(executed), purged: parseGtidSet(purged) };
  }

  /**
   * Waits until no failover can undo the transactions in `gtids`, and checks that the primary still
   * accepts writes.
   *
   * A writable primary adds a transaction to `gtid_executed` only after a replica has acknowledged
   * the transaction. A primary that is demoted, restarted or shutting down also adds unacknowledged
   * commits. So `gtid_executed` is trusted only if `read_only` and `offline_mode` are both off.
   * On a standby member, every transaction is final.
   */
  async confirm(gtids: readonly Gtid[], source?: Source): Promise<void> {
    const witness = await this.#onPrimary();
    const tally = new GtidTally();
    for (const gtid of gtids) tally.add(gtid);
    for (;;) {
      const responses = await witness.queries([
        `SELECT WAIT_FOR_EXECUTED_GTID_SET('${formatGtidSet(tally.set)}', 1)`,
        'SELECT @@global.read_only OR @@global.offline_mode',
      ]);
      const [isLate, isClosed] = responses.flatMap(firstRow);
      const isTrusted = isOutageReplica(this.#primary)
        ? await isStillStandby(this.#primary)
        : isClosed === '0';
      if (!isTrusted) throw new ConnectionLost();
      if (isLate === '0') return;
      // Stop waiting if the connection to the member that sent these transactions has closed.
      // Otherwise, the wait would never end for an errant transaction, which exists on a replica
      // but never reaches the primary. The connection closes when the operator repairs that
      // replica.
      if (source?.backend.isClosed === true) throw new ConnectionLost();
    }
  }

  [Symbol.dispose](): void {
    this.#stopWatching();
    this.#signal.removeEventListener('abort', this.#closeObsolete);
    for (const backend of this.#backends) backend.destroy();
  }

  async #onPrimary(): Promise<Backend> {
    return (this.#witness ??= await this.#connect(this.#primary.pool.member));
  }

  /**
   * Closes the connections to members that are no longer the primary or a replica. Closes all
   * connections if the binlog stream is aborted or the primary changes. The gateway has to close
   * them itself, because a frozen or isolated member never would.
   */
  readonly #closeObsolete = (): void => {
    const { topology } = this.#connector.context;
    // `awaited` must precede the first poll after the primary's loss, which would otherwise be slow.
    const isObsolete = isOutageReplica(this.#primary)
      ? !isBestStandby(topology, this.#primary)
      : topology.standbys('awaited').length > 0 || isReplaced(topology, this.#primary.epoch);
    const pools = this.#signal.aborted || isObsolete ? [] : [this.#primary.pool, ...this.others];
    for (const backend of this.#backends)
      if (!pools.some(({ member }) => member.name === backend.member.name)) backend.destroy();
  };

  async #connect(member: Member): Promise<Backend> {
    const { context, identity } = this.#connector;
    const account = { ...identity.account, collation: DEFAULT_COLLATION };
    const backend = new Backend(member);
    this.#backends.push(backend);
    this.#closeObsolete();
    const timer = setTimeout(() => backend.destroy(), LOGIN_MS);
    try {
      await this.#connector.authenticate(backend, {
        account,
        choices: 0,
        schema: Buffer.alloc(0),
        ca: context.ca,
      });
      await backend.query(SETUP);
      return backend;
    } finally {
      clearTimeout(timer);
    }
  }
}
