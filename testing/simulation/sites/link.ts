import { SITE_USER, type Site } from '../../../common/mysql/sites.ts';
import { FENCED_HOST } from '../../../common/names.ts';
import { DeadlineError, type AdminSession, type Row } from '../../../operator/mysql/session.ts';
import { PEER_STATEMENT } from '../../../operator/site/peer.ts';
import { HOST } from '../environment/network.ts';
import { KERNEL, type Process } from '../environment/timeline.ts';
import type { Connection, Link, Mysqld, SimulatedSystem, Stream } from '../model.ts';
import { ModelError } from '../mysql/protocol.ts';
import { PURGED, sendToReplica } from '../mysql/stream.ts';

/** The range of the intervals at which the gateway forwards new transactions, ms. */
const FORWARD_MS = [5, 200] as const;
const RETRY_MS = 100;

const epochOf = ({ member }: Mysqld): number => member.disk.row?.epoch ?? 0;

/** Models `IS_STANDBY`. */
export const isStandbyMember = ({ readOnly, offline, member: { disk } }: Mysqld): boolean =>
  readOnly && !offline && disk.source?.user === SITE_USER && disk.source.host !== FENCED_HOST;

/** The other site's gateway, as one site reaches it: see `gateway/members/standby.ts`. */
export class SimulatedLink implements Link {
  site: Site;
  /** Delays each response and each batch of transactions, ms. */
  delayMs = 0;
  readonly #near: SimulatedSystem;
  readonly #far: SimulatedSystem;
  readonly #streams = new Set<Stream>();
  /** The highest epoch that the gateway has seen, and that of the last primary. */
  #highest = 0;
  #primaryEpoch = 0;

  constructor(site: Site, near: SimulatedSystem, far: SimulatedSystem) {
    this.site = site;
    this.#near = near;
    this.#far = far;
  }

  /** The primary and its replicas, or else the standby members, best first. */
  #sources(): readonly Mysqld[] {
    const online = this.#far.members.flatMap((one) =>
      one.reachable(HOST.clients, 0) && one.mysqld?.offline === false ? [one.mysqld] : [],
    );
    this.#highest = Math.max(this.#highest, ...online.map(epochOf));
    const current = online.filter((one) => epochOf(one) === this.#highest);
    const primary = current.find((one) => one.isOpen);
    if (primary !== undefined) {
      this.#primaryEpoch = this.#highest;
      return [primary, ...current.filter((one) => one.replication.receiver === 'on')];
    }
    const others = online.filter((one) => !isStandbyMember(one));
    const least = Math.max(this.#primaryEpoch, ...others.map(epochOf));
    return online
      .filter((one) => isStandbyMember(one) && epochOf(one) >= least)
      .toSorted((a, b) => epochOf(b) - epochOf(a));
  }

  get primary(): Mysqld | undefined {
    return this.#sources().find((one) => one.isOpen);
  }

  streamsFrom(source: Mysqld): number {
    const link = this.#far.link as SimulatedLink;
    return [...link.#streams].filter((stream) => stream.source === source).length;
  }

  serve(replica: Mysqld, connection: Connection): void {
    if (!replica.process.alive || !connection.current()) return;
    const { timeline } = this.#near;
    const had = replica.member.disk.executed.union(replica.member.disk.received);
    const sources = this.#sources();
    const source = sources.find(({ member }) => member.disk.purged.isWithin(had));
    const reply = (call: () => void): void => sendToReplica({ ...connection, replica }, call);
    if (source === undefined && sources.length < this.#far.members.length)
      return void timeline.after(RETRY_MS, () => this.serve(replica, connection), KERNEL);
    if (source === undefined)
      return reply(() => connection.current() && replica.replication.stopReceiver(PURGED));
    const start = { sent: source.member.disk.purgedUntil, connectedAt: timeline.now };
    const stream = {
      ...connection,
      ...start,
      replica,
      source,
      had,
      sending: true,
      isSemiSync: false,
    };
    reply(() => {
      if (!connection.current()) return;
      replica.replication.connected(stream);
      this.#streams.add(stream);
      this.#forward(stream);
    });
  }

  /** Sends what the best source has committed. Any other source only fills in purged logs. */
  #forward(stream: Stream): void {
    const { source, replica, had } = stream;
    const sources = this.#sources();
    const [best] = sources;
    const log = sources.includes(source) ? source.member.disk.log : [];
    for (const transaction of log.slice(stream.sent)) {
      if (best?.member.disk.content.has(transaction) !== true) break;
      stream.sent += 1;
      if (!had.has(transaction))
        sendToReplica(stream, () => replica.replication.receive(stream, transaction, 0));
    }
    if (source === best && stream.sending && replica.process.alive) {
      const ms = this.delayMs + this.#near.random.spread(...FORWARD_MS);
      return void this.#near.timeline.after(ms, () => this.#forward(stream), KERNEL);
    }
    this.#streams.delete(stream);
    sendToReplica(stream, () => replica.replication.lost(stream));
  }

  open(host: number, process: Process): AdminSession {
    const query = (sql: string, deadlineMs: number): Promise<readonly Row[]> => {
      if (!sql.startsWith(PEER_STATEMENT)) throw new ModelError(`The gateway cannot run ${sql}.`);
      return this.#poll({ host, process }, deadlineMs);
    };
    const dump = (): never => {
      throw new ModelError('The simulated gateway streams only to replicas.');
    };
    const lost = Promise.withResolvers<Error>().promise;
    return { id: 0, alive: true, lost, query, dump, ping: () => undefined, end: () => undefined };
  }

  #poll(
    { host, process }: { readonly host: number; readonly process: Process },
    deadlineMs: number,
  ): Promise<readonly Row[]> {
    const { timeline, network } = this.#near;
    const { promise, resolve, reject } = Promise.withResolvers<readonly Row[]>();
    const timeout = timeline.after(deadlineMs, () => reject(TIMED_OUT), process);
    const respond = (): void => {
      const [source] = this.#sources();
      if (timeline.now > timeout.time) return;
      if (source === undefined) return void timeline.after(RETRY_MS, respond, KERNEL);
      const rows = [peerRow(source)];
      const down = { from: HOST.peer, to: host, last: timeline.now + this.delayMs };
      network.send(down, () => resolve(rows), process);
    };
    network.send({ from: host, to: HOST.peer, last: 0 }, respond, KERNEL);
    return promise;
  }
}

const TIMED_OUT = new DeadlineError('the other site: no response');

const peerRow = ({ member: { disk, version }, readOnly, lockHolder }: Mysqld): Row => ({
  ...disk.row,
  version,
  isPrimary: Number(disk.row?.serverUuid === disk.uuid && !readOnly),
  responder: disk.uuid,
  hasOperator: Number(lockHolder !== undefined),
  mark: disk.promise?.mark ?? null,
  executed: disk.executed.text,
  purged: disk.purged.text,
});
