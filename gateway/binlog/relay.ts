import { setTimeout as sleep } from 'node:timers/promises';
import { contains } from '../../common/gtid/set.ts';
import { READER_USER } from '../../common/names.ts';
import { ConnectionLost, ServerError } from '../errors.ts';
import { untilChange } from '../members/primary.ts';
import { sourceOf } from '../members/standby.ts';
import { ERRNO } from '../protocol/constants.ts';
import { errorPacket } from '../protocol/packets.ts';
import { isTransient, type Connector } from '../session/connection/connector.ts';
import { Assembler } from './assembler.ts';
import type { Consumer } from './consumer.ts';
import { Progress } from './progress.ts';
import { batchesOf } from './reader.ts';
import { refusal } from './refusal.ts';
import type { Request } from './request.ts';
import { precedingGtids } from './start.ts';
import { dumpAfter, Upstream, type Source } from './upstream.ts';

const RETRY_MS = 100;
/** The pause between searches for a member that has the requested binary logs. */
const SEARCH_MS = 1000;
/** The number of replicas in a healthy cluster. */
const REPLICAS = 2;
/**
 * A reader that has caught up gets new transactions at this interval. Each delivery costs the primary a
 * query, which would otherwise follow every commit.
 */
const READER_INTERVAL_MS = 100;
/** A delivery of this size suggests a backlog, which is sent without pauses. */
const BACKLOG_BYTES = 32 * 1024;

const interruption = (errno: number, reason: string): ServerError =>
  new ServerError(errorPacket(errno, '08S01', `${reason}. Reconnect to resume the binary log`));

const STOPPING = interruption(ERRNO.serverShutdown, 'The gateway is stopping');
const NO_PRIMARY = interruption(ERRNO.serverShutdown, 'No primary is available');
const KILLED = interruption(ERRNO.interrupted, 'The stream was killed, or not read for an hour');
const PURGED = refusal(
  'The available members have purged binary logs that the client lacks. ' +
    'Take a new snapshot, and start from its GTID set',
);
const NO_ORIGIN = refusal(
  'The member that wrote this binary log is down or was re-seeded, and positions differ between ' +
    'members. Retry when the cluster is healthy, or take a new snapshot and use GTID auto-positioning',
);

const isSmall = (events: readonly Buffer[]): boolean =>
  events.reduce((bytes, { length }) => bytes + length, 0) < BACKLOG_BYTES;

/** Sends a client each acknowledged transaction once, from whichever member has it. */
export class Relay {
  readonly #connector: Connector;
  readonly #request: Request;
  readonly #consumer: Consumer;
  readonly #stopped = new AbortController();
  #progress: Progress | undefined;
  #isDraining = false;
  /** When a member last served this stream, on the `performance.now()` clock. */
  #servedAt = performance.now();

  constructor(connector: Connector, request: Request, consumer: Consumer) {
    this.#connector = connector;
    this.#request = request;
    this.#consumer = consumer;
  }

  /**
   * Streams binlog events to the client, and reconnects after interruptions. Resolves only when a
   * non-blocking stream reaches the end of the log.
   * @throws ServerError, ProtocolError
   */
  async run(): Promise<void> {
    for (;;) {
      const obstacle = await this.#attempt().catch((error: unknown) => {
        if (!isTransient(error)) throw error;
        return NO_PRIMARY;
      });
      if (obstacle === undefined) return;
      if (obstacle === KILLED) throw obstacle;
      if (this.#stopped.signal.aborted) throw STOPPING;
      if (performance.now() - this.#servedAt > this.#connector.context.holdMs) throw obstacle;
      if (obstacle === NO_PRIMARY) await untilChange(this.#connector.context.topology, RETRY_MS);
      else await sleep(SEARCH_MS);
    }
  }

  stop(): void {
    this.#stopped.abort();
  }

  /** Stops between two transactions. */
  drain(): void {
    this.#isDraining = true;
    if (this.#progress?.isInTransaction !== true) this.stop();
  }

  /**
   * Streams from one member until its binlog dump ends.
   * @returns why the stream was interrupted, or undefined if the stream is complete
   */
  async #attempt(): Promise<ServerError | undefined> {
    const { topology } = this.#connector.context;
    const primary = sourceOf(topology);
    if (primary === undefined) return NO_PRIMARY;
    using upstream = new Upstream(this.#connector, primary, this.#stopped.signal);
    const isComplete = upstream.others.length >= REPLICAS;
    const missing = (reason: ServerError): ServerError => {
      if (isComplete && upstream.others.length >= REPLICAS) throw reason;
      return reason;
    };
    await upstream.confirm([]);
    const gtids = this.#progress?.gtids ?? (await precedingGtids(upstream, this.#request));
    if (gtids === undefined) return missing(NO_ORIGIN);
    this.#progress ??= new Progress(gtids);
    const source = await upstream.find(({ purged }) => contains(gtids, purged));
    if (source === undefined) return missing(PURGED);
    // Wait for new binlog events (a blocking dump) only on the primary. A replica is used only for
    // older binary logs that the primary has purged, so a replica's dump must end, to let the
    // stream return to the primary.
    const isBlocking = this.#request.isBlocking && source.isPrimary;
    dumpAfter(source, gtids, isBlocking);
    const failure = await this.#forward(upstream, source, this.#progress).catch(
      (error: unknown) => error,
    );
    this.#servedAt = performance.now();
    // Check that the primary is still writable. A member that is going offline can cut a binlog
    // dump short in a way that looks like a normal end.
    await upstream.confirm([]);
    if (failure !== undefined && !isTransient(failure)) throw failure;
    if (!source.isPrimary) throw new ConnectionLost();
    return failure !== undefined || isBlocking ? KILLED : undefined;
  }

  async #forward(upstream: Upstream, source: Source, progress: Progress): Promise<undefined> {
    const assembler = new Assembler(source.serverUuid);
    const isReader = this.#connector.identity.account.user.toString() === READER_USER;
    for await (const events of batchesOf(source.backend)) {
      const parts = events.flatMap((event) => assembler.add(event) ?? []);
      if (assembler.firstFile !== undefined) await this.#consumer.begin(assembler.firstFile);
      const begun = parts.filter(({ isFirst }) => isFirst).map(({ gtid }) => gtid);
      if (begun.length > 0) await upstream.confirm(begun, source);
      if (this.#stopped.signal.aborted) throw new ConnectionLost();
      await this.#consumer.send(
        parts.map((part) => ({ file: part.file, events: progress.advance(part) })),
      );
      if (this.#isDraining) this.drain();
      if (isReader && begun.length > 0 && !source.backend.hasUnread && isSmall(events)) {
        source.backend.pauseUntilRead();
        await sleep(READER_INTERVAL_MS);
      }
    }
  }
}
