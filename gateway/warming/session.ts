import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '../../common/mysql-client/connections/connections.ts';
import { Backend } from '../members/backend.ts';
import { COM } from '../protocol/constants.ts';
import { integer, join, queryPacket } from '../protocol/packets.ts';
import { readResponse } from '../protocol/response.ts';
import type { Sample } from './sample.ts';

/**
 * READ UNCOMMITTED takes no row lock and holds no snapshot, so it does not delay purge. The timeouts
 * bound how long a metadata lock can delay the applier's DDL.
 */
const RESTRICTIONS = `SET SESSION autocommit = ON, transaction_isolation = 'READ-UNCOMMITTED',
  transaction_read_only = ON, max_execution_time = 250, lock_wait_timeout = 1, wait_timeout = 15,
  net_write_timeout = 2, long_query_time = 3600`;
/** A view can change before the gateway has listed it again, and then take a named lock. */
const CLEAN_UP = queryPacket('DO RELEASE_ALL_LOCKS()');
const MAX_PREPARED = 100;
/** Responses collect in the socket for this long, because reading each alone costs far more CPU time. */
const COLLECT_MS = 50;

const discard = (): Promise<boolean> => Promise.resolve(true);

/** A connection that repeats reads on a replica, and discards their results. */
export class WarmingSession {
  readonly #backend: Backend;
  /** The statement ID of each preparation, oldest first. */
  readonly #prepared = new Map<string, number>();

  constructor(member: Member) {
    this.#backend = new Backend(member);
  }

  get isClosed(): boolean {
    return this.#backend.isClosed;
  }

  /** @throws ServerError, ConnectionLost */
  async open({ open }: Sample): Promise<void> {
    await open(this.#backend);
    await this.#backend.query(RESTRICTIONS);
  }

  /**
   * Runs the reads in order, and ignores their errors.
   * @returns the number that succeeded
   * @throws ConnectionLost, ProtocolError
   */
  async repeat(samples: readonly Sample[]): Promise<number> {
    const backend = this.#backend;
    const packets: Buffer[] = [];
    for (const sample of samples) {
      const packet = await this.#packetOf(sample);
      if (packet !== undefined) packets.push(packet);
    }
    backend.send([...packets, CLEAN_UP, ...this.#closings()]);
    let succeeded = 0;
    for (const [type = 0] of packets) {
      await this.#collect();
      const { error } = await readResponse(backend, { type, status: 0, sink: discard });
      if (error === undefined) succeeded += 1;
    }
    await backend.succeeded();
    return succeeded;
  }

  /** The member stops after its current statement or the next, when it fails to send a response. */
  close(): void {
    this.#backend.destroy();
  }

  async #collect(): Promise<void> {
    if (this.#backend.hasUnread) return;
    this.#backend.pauseUntilRead();
    await sleep(COLLECT_MS, undefined, { ref: false });
  }

  async #packetOf({ packet, preparation }: Sample): Promise<Buffer | undefined> {
    if (preparation === undefined) return packet;
    const id = this.#prepared.get(preparation) ?? (await this.#prepare(preparation));
    return id === undefined ? undefined : join([COM.execute], integer(id, 4), packet.subarray(5));
  }

  async #prepare(preparation: string): Promise<number | undefined> {
    this.#backend.send([Buffer.from(preparation, 'latin1')]);
    const { error, packets } = await readResponse(this.#backend, { type: COM.prepare, status: 0 });
    const id = error === undefined ? packets.payloads()[0]?.readUInt32LE(1) : undefined;
    if (id !== undefined) this.#prepared.set(preparation, id);
    return id;
  }

  /** Forgets the oldest prepared statements, and returns the commands that close them. */
  #closings(): readonly Buffer[] {
    const oldest = [...this.#prepared].slice(0, Math.max(0, this.#prepared.size - MAX_PREPARED));
    for (const [preparation] of oldest) this.#prepared.delete(preparation);
    return oldest.map(([, id]) => join([COM.closeStatement], integer(id, 4)));
  }
}
