import { join } from '../../protocol/packets.ts';
import type { Response } from '../../protocol/response.ts';

/** A statement of the gateway's own that precedes a command. */
export interface Step {
  readonly packet: Buffer;
  /** Gets the response. @returns whether it is as intended. Default: it is no error */
  readonly accepts?: (response: Response) => boolean;
}

/** A step that is a `SET` of session variables. */
export type Assignment = Required<Step>;

/** The command byte and the keyword. */
const SET_BYTES = 4;

/** One statement for both. MySQL evaluates all of its values before it assigns any. */
export const together = (first: Assignment, second: Assignment): Assignment => ({
  packet: join(first.packet, ',', second.packet.subarray(SET_BYTES)),
  accepts: (response) => first.accepts(response) && second.accepts(response),
});
