import { Buffer } from 'node:buffer';
import { STATUS } from './constants.ts';
import { addStatus, Fields, join, lengthEncoded, Packets, statusOffset } from './packets.ts';

/** What a member's session trackers reported. */
export interface Tracked {
  readonly variables: [name: string, value: Buffer][];
  schema: Buffer | undefined;
  /** Also set for what has no tracker of its own, such as a temporary table. */
  hasChanged: boolean;
  /** The GTID sets of its commits, in order. */
  readonly gtids: string[];
  /** Statements that restore the characteristics of the current or next transaction. */
  characteristics: string | undefined;
  /** A member numbers the commands of all its sessions as they begin. 0: not reported. */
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

/** Every response reports this variable, and it cannot be set. */
const STATEMENT_ID = Buffer.from('\u000Cstatement_id');

/** It creates no string, since this runs for each response. */
function statementIdIn(data: Fields): number {
  let id = 0;
  data.skip(STATEMENT_ID.length + 1);
  while (!data.isAtEnd) id = 10 * id + data.integer(1) - 0x30;
  return id;
}

/** Reads the rest of an OK packet, and keeps no view of it. @throws ProtocolError */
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
  /** Empty unless it is a variable's. */
  readonly name: string;
  readonly data: Buffer;
}

/** The changes at the end of one result. */
export interface Report {
  /** The offset of its OK packet among the client's packets. Undefined: it has none. */
  readonly okAt: number | undefined;
  changes: readonly Change[];
}

/** `settings`: changes are needed only of a response that sets a variable or the schema. */
export type Detail = 'settings' | 'all';

/** For the types that have one string. That of GTIDs follows the number of its encoding. */
export const changeOf = (type: number, value: Buffer | string): Change => ({
  type,
  name: '',
  data: join(type === TRACKER.gtids ? [0] : [], lengthEncoded(join(value))),
});

export const isOfTransaction = ({ type }: Change): boolean =>
  type === TRACKER.transaction || type === TRACKER.characteristics;

/** As {@link readTrackers}, for passing them on. @throws ProtocolError */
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

/** @param additions by the offset of an OK packet that has no session state */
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
