import { setTimeout as sleep } from 'node:timers/promises';
import type { Primary } from '../../../common/mysql-client/topology/topology.ts';
import { ConnectionLost, SessionEnded } from '../../errors.ts';
import type { Backend } from '../../members/backend.ts';
import { isOutageReplica } from '../../members/outage-reads.ts';
import { COM, ERRNO } from '../../protocol/constants.ts';
import { readResponse, type Reading, type Response, type Sink } from '../../protocol/response.ts';
import { addTracked } from '../../protocol/trackers.ts';
import type { Command } from '../commands/command.ts';
import type { Cursor } from '../commands/cursor.ts';
import type { Step } from '../commands/step.ts';
import type { SessionState } from '../state/state.ts';
import { CommitCount } from '../transaction/commit-count.ts';
import type { InitialState } from './setup.ts';

const PING = Buffer.of(COM.ping);
/**
 * COM_STATISTICS, sent after a commit to confirm that the member is still serving. Unlike a ping,
 * this command preserves `ROW_COUNT()`, but its response has no status flags.
 */
const STATISTICS = Buffer.of(COM.statistics);
const OF_STEP: Reading = { type: COM.query, status: 0 };
const NONE: readonly never[] = [];

export interface Exchange {
  /**
   * The gateway's own statements to run before the client's command. Unless there are `setup`
   * steps, the statements and the command are sent in one socket write.
   */
  readonly before?: readonly Step[];
  /** Steps that run after `before`, and must succeed before the command is sent. */
  readonly setup?: readonly Step[];
  /**
   * If set, a follow-up command checks that the member is still serving, even if the client's
   * command commits nothing.
   * - `after` sends the follow-up once the response has arrived.
   * - `pipelined` sends both commands together, which saves a round trip. However, MySQL cannot
   * detect a disconnect while the unread follow-up is in its socket buffer.
   */
  readonly confirm?: 'pipelined' | 'after' | undefined;
  readonly sink?: Sink;
  readonly detail?: Reading['detail'];
}

/** A session's connection to one member. */
export class Link {
  readonly backend: Backend;
  readonly entry: InitialState;
  /**
   * The member that was the primary when this connection was opened. For a read-only session that
   * connected while there was no primary, this field holds a replica.
   */
  readonly primary: Primary;
  /** The last epoch that the connection has seen. Only one to a replica outlasts its first. */
  epoch: number;
  /**
   * Defined from a change of the primary until this connection's replica is proven to have no
   * discarded write. Resolves to whether it is.
   */
  proof: Promise<boolean> | undefined;
  /** Counts the commits under the connection's present GTID tag: its own, or a shared one. */
  commits: CommitCount;
  /** The count under the last earlier tag with which this connection has committed. */
  earlierCommits: CommitCount | undefined;
  /** The shared tag has passed to another session. No statement may run before a switch. */
  hasLostTag = false;
  /** The member has rolled back the open transaction, and the client does not know yet. */
  hasLostLocks = false;
  /** The cursors that are open on this connection, at the row that the client expects. */
  readonly cursors = new Set<Cursor>();
  /** The gateway, not the member, has closed the connection. */
  isAbandoned = false;
  /**
   * The time at which the gateway closed this idle connection to prepare for a switchover. If set,
   * the session is allowed to reconnect even if the primary has not changed.
   */
  releasedAt: number | undefined;
  /**
   * The client's most recent statement on this connection. After a failover, the gateway uses it to
   * decide whether a write may have committed. Cleared if the statement cannot finish, because its
   * `LOAD DATA LOCAL` upload was interrupted.
   */
  started: Command['statement'];
  /** Relays a file for `LOAD DATA LOCAL`. Undefined during a replay. */
  sendFile: Reading['sendFile'];

  constructor(backend: Backend, entry: InitialState, primary: Primary) {
    this.backend = backend;
    this.entry = entry;
    this.primary = primary;
    this.epoch = entry.epoch;
    this.commits = new CommitCount(entry, entry.commits);
  }

  get isOnPrimary(): boolean {
    return (
      !isOutageReplica(this.primary) && this.backend.member.name === this.primary.pool.member.name
    );
  }

  /**
   * Waits until the client may get what a replica has returned. See {@link proof}.
   * @throws ConnectionLost if it never may
   */
  async proven(): Promise<void> {
    while (this.proof !== undefined) if (!(await this.proof)) throw new ConnectionLost();
  }

  /**
   * Waits for `held`, and meanwhile sends a command every `everyMs`, so that MySQL does not count
   * the wait as idle time. A connection that fails is left closed.
   */
  async keepAliveUntil(held: Promise<void>, everyMs: number): Promise<void> {
    const { backend } = this;
    const over = new AbortController();
    const { signal } = over;
    const repeat = async (): Promise<void> => {
      while (!signal.aborted && !backend.isClosed && !backend.hasUnread) {
        backend.send([STATISTICS]);
        this.#checkServing(await readResponse(backend, { type: COM.statistics, status: 0 }));
        await sleep(everyMs, undefined, { signal }).catch(() => undefined);
      }
    };
    await Promise.all([held.finally(() => over.abort()), repeat().catch(() => backend.destroy())]);
  }

  /** Records a switch to another GTID tag. */
  countUnder(commits: CommitCount): void {
    if (this.commits.hasGrown) this.earlierCommits = this.commits;
    this.commits = commits;
    this.hasLostTag = false;
  }

  release(): void {
    this.releasedAt = performance.now();
    this.backend.send([Buffer.of(COM.quit)]);
    this.abandon();
  }

  abandon(): void {
    // If the member has already ended the connection, leave the socket alone. `Wire` closes it
    // after the failover.
    if (this.backend.isClosed) return;
    this.isAbandoned = true;
    this.backend.destroy();
  }

  /**
   * Sends a command and reads its response.
   *
   * A member that is shutting down responds with OK to an unreplicated commit, but does not respond
   * to any later command. So a commit counts only once the member has responded to a follow-up
   * command. After an error, a ping fetches the status flags, which an error packet lacks.
   * @throws ConnectionLost if the member is lost or is shutting down
   * @throws SessionEnded if one of the gateway's own statements fails
   */
  async exchange(command: Command, state: SessionState, options: Exchange = {}): Promise<Response> {
    const { backend } = this;
    const { packet, prepared, longData = NONE } = command;
    const { setup = NONE, before = NONE, confirm, sink, detail } = options;
    if (prepared !== undefined) {
      const id = prepared.knownIdOn(backend) ?? (await prepared.idOn(backend, state));
      packet.writeUInt32LE(id, 1);
      for (const one of longData) one.writeUInt32LE(id, 1);
    }
    if (setup.length > 0) await this.#runSteps([...before, ...setup]);
    const steps = setup.length > 0 ? NONE : before;
    const packets: Buffer[] = [];
    for (const step of steps) packets.push(step.packet);
    for (const one of longData) packets.push(one);
    packets.push(packet);
    if (confirm === 'pipelined') packets.push(PING);
    backend.send(packets);
    for (const step of steps) this.#check(step, await readResponse(backend, OF_STEP));
    const response = await readResponse(backend, {
      type: packet[0] ?? 0,
      status: state.status,
      usesCursor: command.cursor !== undefined,
      sink,
      detail,
      // Disallow LOAD DATA LOCAL if a ping is pipelined: the member would read the ping as file
      // content.
      sendFile: confirm === 'pipelined' ? undefined : this.sendFile,
    });
    if (response.error?.errno === ERRNO.serverShutdown) this.#fail();
    const { error, tracked, affectedRows, status } = response;
    if (confirm === undefined && error === undefined && tracked.gtids.length === 0) return response;
    const isPing = confirm === 'pipelined' || error !== undefined || affectedRows === 0n;
    if (confirm !== 'pipelined') backend.send([isPing ? PING : STATISTICS]);
    const type = isPing ? COM.ping : COM.statistics;
    return this.#confirmed(response, await readResponse(backend, { type, status, detail }));
  }

  async #runSteps(steps: readonly Step[]): Promise<void> {
    this.backend.send(steps.map((step) => step.packet));
    for (const step of steps) this.#check(step, await readResponse(this.backend, OF_STEP));
  }

  #check({ accepts }: Step, response: Response): void {
    const errno = response.error?.errno;
    if (errno === ERRNO.serverShutdown) this.#fail();
    if (response.tracked.gtids.length === 0 && (accepts?.(response) ?? errno === undefined)) return;
    // Treat a "query interrupted" error as a lost connection. When `offline_mode` is turned on,
    // MySQL interrupts the running statement and then closes the connection.
    if (errno === ERRNO.interrupted) this.#fail();
    this.backend.destroy();
    throw new SessionEnded(`a statement of the gateway ended with ${errno ?? 'an unexpected OK'}`);
  }

  #checkServing({ error }: Response): void {
    if (error !== undefined && error.errno !== ERRNO.mustChangePassword) this.#fail();
  }

  #confirmed(response: Response, followUp: Response): Response {
    this.#checkServing(followUp);
    const { status, tracked, reports } = followUp;
    response.status = status;
    addTracked(response.tracked, tracked);
    for (const { changes } of reports) response.reports.push({ okAt: undefined, changes });
    return response;
  }

  #fail(): never {
    this.backend.destroy();
    throw new ConnectionLost();
  }
}
