import type { Statement, TrackingAssignments } from '../../decide/statements/statement.ts';
import type { Backend } from '../../members/backend.ts';
import { COM } from '../../protocol/constants.ts';
import { join, okPacket, Packets } from '../../protocol/packets.ts';
import { readResponse, type Response } from '../../protocol/response.ts';
import {
  changeOf,
  TRACKER,
  withChanges,
  type Change,
  type Detail,
  type Report,
} from '../../protocol/trackers.ts';
import type { Step } from '../commands/step.ts';
import { TRACK_ALL, TRACK_IN_TRANSACTION, TrackingVariables } from './tracking-variables.ts';
import { Warnings } from './warnings.ts';

const NO_TRANSACTION = changeOf(TRACKER.transaction, '________');
const NO_CHARACTERISTICS = changeOf(TRACKER.characteristics, '');

/**
 * Returns a key that sorts session state changes as MySQL sends them, with the transaction
 * characteristics last.
 */
const keyOf = ({ type, name }: Change): string =>
  type === TRACKER.characteristics ? 'last' : `${type}${name}`;

interface Session {
  /** Whether a transaction was open before the command in flight. */
  readonly isInTransaction: boolean;
}

/** The result of a trial run of a client's assignments to `session_track_*`. */
export interface Evaluation {
  readonly response: Response;
  readonly warnings: Warnings | undefined;
  readonly variables: TrackingVariables;
  readonly isLast: boolean;
}

/**
 * Emulates MySQL session tracking with the client's settings. The member reports all session state
 * changes to the gateway. The gateway forwards only the kinds that the client requested, and only
 * for the client's own commands.
 */
export class Tracking {
  readonly #session: Session;
  /** Whether the client has CLIENT_SESSION_TRACK. */
  readonly #isCapable: boolean;
  /**
   * The `session_track_*` values that the client has chosen. Normally the member uses the gateway's
   * values, and the gateway emulates the client's. Undefined if the member uses the client's values
   * directly.
   */
  #variables: TrackingVariables | undefined;
  /**
   * Session state changes to send in the next OK packet, because a result set or an error packet
   * cannot carry them.
   */
  #pending: Map<string, Change> | undefined;
  #transaction = NO_TRANSACTION;
  #characteristics = NO_CHARACTERISTICS;

  constructor(session: Session, isCapable: boolean, variables: TrackingVariables | undefined) {
    this.#session = session;
    this.#isCapable = isCapable;
    this.#variables = variables;
  }

  /**
   * Which session state changes the response parser must collect for this client. Undefined if the
   * client does not support session tracking.
   */
  get detail(): Detail | undefined {
    if (!this.#isCapable) return undefined;
    return this.#variables?.areDetailed === false ? 'settings' : 'all';
  }

  /**
   * Adds the session state changes that the client tracks to a response's OK packets. Compute the
   * response's checksum before calling this method, which modifies the response. After a failover,
   * that checksum shows whether a replayed statement returned the same result.
   */
  report(packets: Packets, reports: readonly Report[]): Packets {
    let additions: Map<number, readonly Change[]> | undefined;
    for (const { okAt, changes } of reports) {
      for (const change of changes) this.#add(change);
      if (okAt === undefined || this.#pending === undefined) continue;
      const sorted = [...this.#pending].sort(([a], [b]) => (a < b ? -1 : 1));
      (additions ??= new Map()).set(
        okAt,
        sorted.map(([, change]) => change),
      );
      this.#pending = undefined;
    }
    return additions === undefined ? packets : withChanges(packets, additions);
  }

  /** Builds an OK packet that the gateway itself sends, with any pending changes. */
  ok(status: number, changes: readonly Change[] = []): Buffer[] {
    return this.report(Packets.of([okPacket(status)]), [{ okAt: 0, changes }]).payloads();
  }

  /**
   * Reports a commit's GTID to the client in the next OK packet. Use this when the response to the
   * client's own command lacks the GTID.
   */
  committed(gtid: string): void {
    if (this.detail === 'all') this.#add(changeOf(TRACKER.gtids, gtid));
  }

  /**
   * Tells the client, in the next OK packet, that its transaction has ended. Use this when the
   * response to the client's own command does not say so.
   */
  endTransaction(): void {
    if (this.detail !== 'all') return;
    if (!this.#transaction.data.equals(NO_TRANSACTION.data)) this.#add(NO_TRANSACTION);
    if (!this.#characteristics.data.equals(NO_CHARACTERISTICS.data)) this.#add(NO_CHARACTERISTICS);
  }

  /** Records changes to `session_track_*`, which a stored program may have made. */
  observe({ tracked }: Response): void {
    for (const [name, value] of tracked.variables)
      this.#variables = this.#variables?.with(name, value);
  }

  /** Whether a statement would read a value of the gateway's, even after {@link lend}. */
  hidesValuesFrom({ readsTracking, names }: Statement): boolean {
    if (this.#variables === undefined || readsTracking === undefined) return false;
    if (readsTracking === 'mixed') return true;
    const readsGtids = this.#session.isInTransaction && names.has('session_track_gtids');
    return readsGtids && !this.#variables.wantOwnGtid;
  }

  /**
   * Returns the statements that temporarily set the client's `session_track_*` values on the
   * member. {@link takeBack} restores the gateway's own values.
   */
  lend(variables = this.#variables): readonly Step[] {
    const packet = variables?.packet(this.#session.isInTransaction);
    return packet === undefined ? [] : [{ packet }];
  }

  /**
   * Restores the gateway's `session_track_*` values on the member, after {@link lend}.
   * @throws ServerError, ConnectionLost
   */
  async takeBack(backend: Backend): Promise<void> {
    if (this.#variables === undefined) return;
    await backend.query(`SET ${this.#session.isInTransaction ? TRACK_IN_TRANSACTION : TRACK_ALL}`);
  }

  /**
   * Returns the statements that permanently replace the gateway's `session_track_*` values on the
   * member with the client's values. The gateway can then no longer track the session's state, so
   * use this only for a session that already cannot move to another member.
   */
  handOver(variables = this.#variables): readonly Step[] {
    this.#variables = undefined;
    return this.lend(variables);
  }

  /**
   * Runs a client's `session_track_*` assignments on the member, so that MySQL validates and
   * evaluates them. Then restores the `session_track_*` values that the gateway needs.
   * @throws ServerError, ConnectionLost, SessionEnded
   */
  async evaluate(backend: Backend, { sql, isLast }: TrackingAssignments): Promise<Evaluation> {
    const lent = this.lend();
    backend.send([...lent.map(({ packet }) => packet), join([COM.query], sql)]);
    for (const _ of lent) await backend.succeeded();
    const response = await readResponse(backend, { type: COM.query, status: 0, detail: 'all' });
    const warnings = await Warnings.read(backend, response);
    let variables = await TrackingVariables.read(backend);
    if (this.#session.isInTransaction)
      variables = variables.withGtidsOf(this.#variables ?? variables);
    await this.takeBack(backend);
    return { response, warnings, variables, isLast };
  }

  /**
   * Adopts the client's new `session_track_*` values, as returned by {@link evaluate}.
   * @param rest the successful response to the other assignments of the same SET statement
   */
  adopt({ response, variables, isLast }: Evaluation, rest: Response): void {
    this.#variables &&= variables;
    for (const change of response.reports[0]?.changes ?? []) this.#keep(change);
    // The gateway has split the client's SET in two: the `session_track_*` assignments, and the
    // rest. In MySQL, only the last assignment of a SET determines whether the "state changed" flag
    // is sent. So if a `session_track_*` assignment came last, drop the flag that the rest
    // produced.
    for (const report of isLast ? rest.reports : [])
      report.changes = report.changes.filter(({ type }) => type !== TRACKER.change);
  }

  #add(change: Change): void {
    if (this.#variables?.want(change) !== false) this.#keep(change);
  }

  #keep(change: Change): void {
    if (!this.#isCapable) return;
    if (change.type === TRACKER.transaction) this.#transaction = change;
    if (change.type === TRACKER.characteristics) this.#characteristics = change;
    (this.#pending ??= new Map()).set(keyOf(change), change);
  }
}
