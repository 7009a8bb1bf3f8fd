import type { Primary } from '../../mysql-client/topology.ts';
import type { Backend } from '../backend.ts';
import { intervalOf, type Source } from '../decide/commits.ts';
import { ConnectionLost } from '../errors.ts';
import { COM, ERRNO } from '../protocol/constants.ts';
import { firstRow, readResponse, type Response, type Sink } from '../protocol/response.ts';
import type { Command } from './command.ts';
import type { SessionState } from './state.ts';

const PING = Buffer.of(COM.ping);

/** The member's own account of a new connection. */
export interface Entry extends Source {
  readonly epoch: number;
  readonly maxPacketBytes: number;
}

/**
 * How many transactions of a source a member has. MySQL numbers them without gaps.
 * @throws ServerError, ConnectionLost
 */
export async function countCommits(backend: Backend, { serverUuid, tag }: Source): Promise<number> {
  if (tag === '') return 0;
  const all = `${serverUuid}:${tag}:1-${Number.MAX_SAFE_INTEGER}`;
  const [missing = ''] = firstRow(
    await backend.query(`SELECT GTID_SUBTRACT('${all}', @@global.gtid_executed) LIMIT 1`),
  );
  return Number(/:(\d+)-\d+$/.exec(missing)?.[1]) - 1;
}

export interface Exchange {
  /** Statements of the gateway's own, sent first in the same write. */
  readonly before?: readonly Buffer[];
  /** Gets the response to each of them. */
  readonly onBefore?: (response: Response) => void;
  /** The command is expected to commit, so its confirmation is sent along with it. */
  readonly commits?: boolean;
  readonly sink?: Sink;
}

/** A session's connection to one member, and the number of its confirmed commits there. */
export class Link {
  readonly backend: Backend;
  readonly entry: Entry;
  /** The primary when the connection was made. */
  readonly primary: Primary;
  commits: number;
  /** Whether the last exchange ended with a ping, which resets `ROW_COUNT()`. */
  hasPinged = false;

  constructor(backend: Backend, entry: Entry, primary: Primary, commits: number) {
    [this.backend, this.entry, this.primary, this.commits] = [backend, entry, primary, commits];
  }

  /**
   * Sends a command and reads its response.
   *
   * A member that is shutting down responds with OK to a commit that no replica has, but to nothing
   * after it. So a commit counts only when a ping has followed it. A ping also follows an error,
   * which has no status flags.
   * @throws ConnectionLost, SessionEnded
   */
  async exchange(command: Command, state: SessionState, options: Exchange = {}): Promise<Response> {
    const { backend } = this;
    const { packet, prepared, longData = [] } = command;
    const { before = [], commits = false, sink } = options;
    if (prepared !== undefined) {
      const id = prepared.knownIdOn(backend) ?? (await prepared.idOn(backend, state.parsing));
      packet.writeUInt32LE(id, 1);
      for (const one of longData) one.writeUInt32LE(id, 1);
    }
    const packets = [...before, ...longData, packet];
    if (commits) packets.push(PING);
    backend.send(packets);
    for (const _ of before) {
      const own = await readResponse(backend, { type: COM.query, status: state.status });
      // The command has been sent, and would run under other conditions than intended.
      if (own.error !== undefined) this.#fail();
      options.onBefore?.(own);
    }
    const response = await readResponse(backend, {
      type: packet[0] ?? 0,
      status: state.status,
      sink,
    });
    if (response.error?.errno === ERRNO.serverShutdown) this.#fail();
    this.hasPinged = commits || response.error !== undefined || response.tracked.gtid !== undefined;
    if (!this.hasPinged) return response;
    if (!commits) backend.send([PING]);
    const { status, tracked, error } = await readResponse(backend, {
      type: COM.ping,
      status: state.status,
    });
    if (error !== undefined) this.#fail();
    const { variables, ...others } = tracked;
    response.status = status;
    response.tracked.variables.push(...variables);
    Object.assign(response.tracked, others);
    this.#count(response.tracked.gtid, state);
    return response;
  }

  #fail(): never {
    this.backend.destroy();
    throw new ConnectionLost();
  }

  #count(gtid: string | undefined, state: SessionState): void {
    if (gtid === undefined) return;
    const interval = intervalOf(gtid, this.entry);
    if (interval !== undefined) this.commits = interval.last;
    else state.pinTo('commits that the gateway cannot count');
  }
}
