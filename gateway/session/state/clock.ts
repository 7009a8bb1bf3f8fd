import { queryPacket } from '../../protocol/packets.ts';
import type { Response } from '../../protocol/response.ts';
import type { Assignment } from '../commands/step.ts';

const RESUME = queryPacket('SET timestamp = DEFAULT');
const STOP = queryPacket('SET timestamp = @@timestamp');

const reportedTime = ({ tracked }: Response): string | undefined =>
  tracked.variables.find(([name]) => name === 'timestamp')?.[1].toString();

/**
 * Manages a session's `timestamp` variable, so that a replayed statement sees the same time as the
 * original. MySQL does not report the time that a statement used. The gateway therefore fixes
 * `timestamp` just before the statement, and sets the same value for a replay.
 */
export class Clock {
  /**
   * The Unix time, in seconds, to which the gateway has fixed the session's `timestamp`. Undefined
   * if `timestamp` follows real time, or if the client has set the variable itself.
   */
  stoppedAt: string | undefined;

  /** Returns the statements that make the session's `timestamp` follow real time again. */
  resume(): readonly Assignment[] {
    if (this.stoppedAt === undefined) return [];
    const accepts = ({ error }: Response): boolean => {
      this.stoppedAt = undefined;
      return error === undefined;
    };
    return [{ packet: RESUME, accepts }];
  }

  /** Returns the statements that fix the session's `timestamp` at the member's current time. */
  stop(): readonly Assignment[] {
    return [...this.resume(), this.#stopping(STOP)];
  }

  /**
   * Returns the statements that set the session's `timestamp` to an earlier value of {@link
   * stoppedAt}.
   */
  repeat(time: string | undefined): readonly Assignment[] {
    if (time === undefined) return this.resume();
    return time === this.stoppedAt ? [] : [this.#stopping(queryPacket(`SET timestamp = ${time}`))];
  }

  /** Records the response to a client's command, which may have set `timestamp` itself. */
  observe(response: Response): void {
    if (reportedTime(response) !== undefined) this.stoppedAt = undefined;
  }

  #stopping(packet: Buffer): Assignment {
    const accepts = (response: Response): boolean => {
      this.stoppedAt = reportedTime(response);
      return /^\d+\.\d{6}$/.test(this.stoppedAt ?? '');
    };
    return { packet, accepts };
  }
}
