import { join } from '../../protocol/packets.ts';
import type { Response } from '../../protocol/response.ts';

/** A statement that the gateway sends before a client's command. */
export interface Step {
  readonly packet: Buffer;
  /**
   * Returns whether the response shows that the step succeeded. By default, every response except
   * an error is accepted.
   */
  readonly accepts?: (response: Response) => boolean;
}

/** A step that is a `SET` of session variables. */
export type Assignment = Required<Step>;

/** The length of the command byte plus the keyword `SET`. */
const SET_BYTES = 4;

/**
 * Merges two assignments into one SET. The second cannot see the effect of the first, because MySQL
 * evaluates all values before it assigns any.
 */
export const together = (first: Assignment, second: Assignment): Assignment => ({
  packet: join(first.packet, ',', second.packet.subarray(SET_BYTES)),
  accepts: (response) => first.accepts(response) && second.accepts(response),
});
