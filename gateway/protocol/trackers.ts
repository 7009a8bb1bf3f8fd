import { Buffer } from 'node:buffer';
import { STATUS } from './constants.ts';
import { addStatus, Fields, join, lengthEncoded, Packets, statusOffset } from './packets.ts';

/** The changes that a member's session trackers reported. */
export interface Tracked {
  readonly variables: [name: string, value: Buffer][];
  schema: Buffer | undefined;
  /** Whether any session state changed, even state without a tracker, such as a temporary table. */
  hasChanged: boolean;
  /** The GTID sets of the command's commits, in order. */
  readonly gtids: string[];
  /** Statements that restore the characteristics of the current or next transaction. */
  characteristics: string | undefined;
  /**
   * MySQL's `statement_id` for the command: a counter that orders the statements of all sessions on
   * the member by their start. 0 if it was not reported.
   */
  statementId: number;
}

export const nothingTracked = (): Tracked => ({
  variables: [],
  schema: undefined,
  hasChanged: false,
  gtids: [],
  characteristics: undefined,
  statementId: 0,
});

export function addTracked(tracked: Tracked, later: Tracked): void {
  tracked.variables.push(...later.variables);
  tracked.schema = later.schema ?? tracked.schema;
  tracked.statementId ||= later.statementId;
  tracked.hasChanged ||= later.hasChanged;
  tracked.gtids.push(...later.gtids);
  tracked.characteristics = later.characteristics ?? tracked.characteristics;
}

export const TRACKER = {
  variable: 0,
  schema: 1,
  change: 2,
  gtids: 3,
  characteristics: 4,
  transaction: 5,
} as const;

/**
 * The variable name `statement_id` with its length prefix, as it appears in session tracking data.
 * Every response reports this variable. The gateway does not save it as session state, because it
 * is read-only.
 */
const STATEMENT_ID = Buffer.from('\u000Cstatement_id');

/**
 * Parses the value of `statement_id`. Allocates no string, because this function runs for every
 * response.
 */
function statementIdIn(data: Fields): number {
  let id = 0;
  data.skip(STATEMENT_ID.length + 1);
  while (!data.isAtEnd) id = 10 * id + data.integer(1) - 0x30;
  return id;
}

/**
 * Parses the session tracking data at the end of an OK packet into `tracked`. Keeps no reference to
 * the packet's buffer.
 * @throws ProtocolError
 */
export function readTrackers(fields: Fields, tracked: Tracked): void {
  while (!fields.isAtEnd) {
    const type = fields.integer(1);
    const data = fields.nested();
    if (type === TRACKER.variable && data.startsWith(STATEMENT_ID))
      tracked.statementId = statementIdIn(data);
    else if (type === TRACKER.variable)
      tracked.variables.push([data.text('latin1'), Buffer.from(data.string())]);
    else if (type === TRACKER.schema) tracked.schema = Buffer.from(data.string());
    else if (type === TRACKER.change) tracked.hasChanged = true;
    else if (type === TRACKER.characteristics) tracked.characteristics = data.text('utf8');
    else if (type === TRACKER.gtids) {
      data.skip(1);
      tracked.gtids.push(data.text('utf8'));
    }
  }
}

/** One item of an OK packet's session state. */
export interface Change {
  readonly type: number;
  /** The name of the system variable, or empty for other types of change. */
  readonly name: string;
  readonly data: Buffer;
}

/** The session state changes that MySQL reported at the end of one result. */
export interface Report {
  /**
   * The offset of the result's OK packet within the packets sent to the client. Undefined if the
   * result has no OK packet.
   */
  readonly okAt: number | undefined;
  changes: readonly Change[];
}

/**
 * Which session state changes to collect. With `settings`, changes are collected only from
 * responses that set a system variable or the default schema.
 */
export type Detail = 'settings' | 'all';

/**
 * Builds a change whose data is a single string. For GTIDs, an encoding byte precedes the string.
 */
export const changeOf = (type: number, value: Buffer | string): Change => ({
  type,
  name: '',
  data: join(type === TRACKER.gtids ? [0] : [], lengthEncoded(join(value))),
});

export const isOfTransaction = ({ type }: Change): boolean =>
  type === TRACKER.transaction || type === TRACKER.characteristics;

/**
 * Like {@link readTrackers}, but returns the raw items for forwarding to the client.
 * @throws ProtocolError
 */
export function readChanges(fields: Fields): readonly Change[] {
  const changes: Change[] = [];
  while (!fields.isAtEnd) {
    const type = fields.integer(1);
    const data = Buffer.from(fields.string());
    changes.push({
      type,
      name: type === TRACKER.variable ? new Fields(data).text('latin1') : '',
      data,
    });
  }
  return changes;
}

/**
 * Appends session state changes to OK packets.
 * @param additions the changes, keyed by the offset of an OK packet that has no session state
 */
export function withChanges(
  packets: Packets,
  additions: ReadonlyMap<number, readonly Change[]>,
): Packets {
  const payloads = packets.payloads().map((payload) => {
    const changes = additions.get(payload.byteOffset - packets.bytes.byteOffset - 4);
    if (changes === undefined) return payload;
    const items = changes.map(({ type, data }) => join([type], lengthEncoded(data)));
    const hasInfo = payload.length > statusOffset(payload) + 4;
    const extended = join(payload, hasInfo ? [] : [0], lengthEncoded(join(...items)));
    addStatus(extended, STATUS.sessionStateChanged);
    return extended;
  });
  return Packets.of(payloads);
}
