import { Buffer } from 'node:buffer';
import type { Fields } from './packets.ts';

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

const TRACKER = { variable: 0, schema: 1, change: 2, gtids: 3, characteristics: 4 };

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
