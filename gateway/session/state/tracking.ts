import type { Backend } from '../../backend.ts';
import type { TrackingAssignments } from '../../decide/statement.ts';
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

/** A sort key that gives MySQL's order, in which the transaction characteristics come last. */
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
 * Emulates session tracking as the client has configured it. The member reports everything to the
 * gateway. The client gets only the changes that it has requested, and only for its own commands.
 */
export class Tracking {
  readonly #session: Session;
  /** Whether the client has CLIENT_SESSION_TRACK. */
  readonly #isCapable: boolean;
  /**
   * The client's `session_track_*` values, which the gateway emulates. Undefined if they are in
   * effect on the member itself.
   */
  #variables: TrackingVariables | undefined;
  /**
   * Changes that wait for the next OK packet, because a result set or an error cannot carry them.
   */
  #pending: Map<string, Change> | undefined;
  #transaction = NO_TRANSACTION;
  #characteristics = NO_CHARACTERISTICS;

  constructor(session: Session, isCapable: boolean, variables: TrackingVariables | undefined) {
    this.#session = session;
    this.#isCapable = isCapable;
    this.#variables = variables;
  }

  /** Which changes the scanner must collect from a response for this client. */
  get detail(): Detail | undefined {
    if (!this.#isCapable) return undefined;
    return this.#variables?.areDetailed === false ? 'settings' : 'all';
  }

  /**
   * Adds the session state changes that the client tracks to the OK packets. Compute the response's
   * replay checksum before calling this.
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

  /** Reports the GTID of a commit that the response to the client's command does not include. */
  committed(gtid: string): void {
    if (this.detail === 'all') this.#add(changeOf(TRACKER.gtids, gtid));
  }

  /**
   * Reports the end of a transaction that the response to the client's command does not include.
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

  /**
   * Returns the statements that temporarily set the client's `session_track_*` values on the
   * member. {@link takeBack} restores the gateway's.
   */
  lend(variables = this.#variables): readonly Step[] {
    const packet = variables?.packet(this.#session.isInTransaction);
    return packet === undefined ? [] : [{ packet }];
  }

  /** @throws ServerError, ConnectionLost */
  async takeBack(backend: Backend): Promise<void> {
    if (this.#variables === undefined) return;
    await backend.query(`SET ${this.#session.isInTransaction ? TRACK_IN_TRANSACTION : TRACK_ALL}`);
  }

  /**
   * Sets the client's `session_track_*` values on the member permanently. Only for a session that
   * can no longer move to another member.
   */
  handOver(variables = this.#variables): readonly Step[] {
    this.#variables = undefined;
    return this.lend(variables);
  }

  /**
   * Runs a client's `session_track_*` assignments on the member to validate and evaluate them, and
   * then restores the gateway's values.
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

  /** @param rest the successful response to the other assignments of the same statement */
  adopt({ response, variables, isLast }: Evaluation, rest: Response): void {
    this.#variables &&= variables;
    for (const change of response.reports[0]?.changes ?? []) this.#keep(change);
    // The last assignment of a SET decides whether MySQL reports a state change. If that was a
    // `session_track_*` assignment, drop the flag that the other assignments reported.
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
