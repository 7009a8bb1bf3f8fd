import { queryPacket } from '../../protocol/packets.ts';
import type { Response } from '../../protocol/response.ts';
import type { Assignment } from '../commands/step.ts';

const RESUME = queryPacket('SET timestamp = DEFAULT');
const STOP = queryPacket('SET timestamp = @@timestamp');

const reportedTime = ({ tracked }: Response): string | undefined =>
  tracked.variables.find(([name]) => name === 'timestamp')?.[1].toString();

/**
 * Manages a session's `timestamp` variable. MySQL does not report the time that a statement used,
 * so the gateway stops the session's clock just before the statement, and a replay sets the same
 * time.
 */
export class Clock {
  /**
   * The Unix time, in seconds, to which the gateway has fixed the session's `timestamp`. Undefined
   * if the clock is running, or the client has set it.
   */
  stoppedAt: string | undefined;

  /** The steps that let the clock run again. */
  resume(): readonly Assignment[] {
    if (this.stoppedAt === undefined) return [];
    const accepts = ({ error }: Response): boolean => {
      this.stoppedAt = undefined;
      return error === undefined;
    };
    return [{ packet: RESUME, accepts }];
  }

  /** The steps that stop the clock at the member's current time. */
  stop(): readonly Assignment[] {
    return [...this.resume(), this.#stopping(STOP)];
  }

  /** The steps that set the clock to an earlier value of {@link stoppedAt}. */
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
