import type { Statement } from '../../decide/statements/statement.ts';
import { SessionEnded } from '../../errors.ts';
import type { Backend } from '../../members/backend.ts';
import { join, queryPacket } from '../../protocol/packets.ts';
import { TRACKER, type Change } from '../../protocol/trackers.ts';
import { selectBytes } from './select.ts';

/**
 * The session tracking settings that the gateway needs, except `session_track_gtids`, which cannot
 * be set in a transaction.
 */
export const TRACK_IN_TRANSACTION = `session_track_system_variables = '*', session_track_schema = ON,
  session_track_state_change = ON, session_track_transaction_info = CHARACTERISTICS`;

/**
 * The `session_track_*` settings that the gateway needs. With these settings, MySQL also reports
 * every session change that a client could ask to track, except for `session_track_gtids =
 * ALL_GTIDS`.
 */
export const TRACK_ALL = `${TRACK_IN_TRANSACTION}, session_track_gtids = OWN_GTID`;

const NAMES = ['schema', 'state_change', 'gtids', 'transaction_info', 'system_variables'].map(
  (name) => `session_track_${name}`,
);

const GTIDS = 2;
const VARIABLES = 4;

/**
 * An SQL expression that returns all `session_track_*` values, in the format that {@link
 * TrackingVariables.parse} reads.
 */
export const TRACKING_SQL = `CAST(CONCAT_WS(';', @@${NAMES.join(', @@')}) AS BINARY)`;

const NO_ASSIGNMENT = ' @holdfast.report = NULL ';

/**
 * Removes the `session_track_*` assignments from the SQL in a COM_QUERY or COM_STMT_PREPARE packet.
 */
export const withoutTracking = (packet: Buffer, { setsTracking }: Statement): Buffer =>
  setsTracking?.ranges.reduceRight(
    (rest, [start, end]) =>
      join(rest.subarray(0, 1 + start), NO_ASSIGNMENT, rest.subarray(1 + end)),
    packet,
  ) ?? packet;

const isOn = (value: string | undefined): boolean => value !== '0' && value !== 'OFF';

/** An immutable set of a client's `session_track_*` values. */
export class TrackingVariables {
  /** The most recently parsed instance, cached because nearly all sessions have the same values. */
  static #last: TrackingVariables | undefined;
  /**
   * Whether the client has enabled any session tracking beyond changes of the default schema and
   * assignments to system variables.
   */
  readonly areDetailed: boolean;
  /** The values, in the order of {@link NAMES}. */
  readonly #values: readonly string[];
  readonly #tracked: ReadonlySet<string>;

  private constructor(values: readonly string[]) {
    this.#values = values;
    this.#tracked = new Set(values[VARIABLES]?.toLowerCase().split(/[\s,]+/));
    this.areDetailed = values.slice(1, VARIABLES).some(isOn) || this.#tracks('statement_id');
  }

  static parse(text: string): TrackingVariables {
    const last = this.#last;
    if (last !== undefined && last.#values.join(';') === text) return last;
    const values = text.split(';');
    return (this.#last = new TrackingVariables([...values.splice(0, VARIABLES), values.join(';')]));
  }

  /**
   * Queries the `session_track_*` values of a connection to a member.
   * @throws ConnectionLost if the connection is lost, or SessionEnded if the query fails
   */
  static async read(backend: Backend): Promise<TrackingVariables> {
    const text = await selectBytes(backend, TRACKING_SQL);
    if (text === undefined) throw new SessionEnded('reading its session_track variables failed');
    return this.parse(text.toString());
  }

  get wantOwnGtid(): boolean {
    return this.#values[GTIDS] === 'OWN_GTID';
  }

  get wantAllGtids(): boolean {
    return this.#values[GTIDS] === 'ALL_GTIDS';
  }

  /** The command that sets these values on a member. */
  packet(isInTransaction: boolean): Buffer {
    const assignments = this.#values.map(
      (value, index) =>
        `${NAMES[index]} = ${index < VARIABLES ? value : `_utf8mb4 X'${Buffer.from(value).toString('hex')}'`}`,
    );
    if (isInTransaction) assignments.splice(GTIDS, 1);
    return queryPacket(`SET ${assignments.join()}`);
  }

  /**
   * Applies an assignment that a member has reported. Ignores variables other than
   * `session_track_*`.
   */
  with(name: string, value: Buffer): TrackingVariables {
    const index = NAMES.indexOf(name);
    return index < 0 ? this : new TrackingVariables(this.#values.with(index, value.toString()));
  }

  withGtidsOf(other: TrackingVariables): TrackingVariables {
    return new TrackingVariables(this.#values.with(GTIDS, other.#values[GTIDS] ?? ''));
  }

  want({ type, name }: Change): boolean {
    const [schema, stateChange, gtids, transaction] = this.#values;
    switch (type) {
      case TRACKER.variable:
        return this.#tracks(name);
      case TRACKER.schema:
        return isOn(schema);
      case TRACKER.change:
        return isOn(stateChange);
      case TRACKER.gtids:
        return isOn(gtids);
      case TRACKER.characteristics:
        return transaction === 'CHARACTERISTICS';
      default:
        return isOn(transaction);
    }
  }

  #tracks(name: string): boolean {
    return this.#values[VARIABLES] === '*' || this.#tracked.has(name);
  }
}
