import {
  formatGtidSet,
  highest,
  parseGtidSet,
  subtract,
  union,
  type GtidSet,
} from '../../common/gtid/set.ts';
import type { RawStatus } from '../../operator/mysql/status/raw-status.ts';
import type { Stage } from './stage.ts';

/** A member's observable state, with UUIDs and hosts replaced by stable names. */
export interface View {
  /** The whole state as text, which is used to compare the real member with the simulated one. */
  readonly text: string;
  /** Whether the member accepts client writes. */
  readonly open: boolean;
  /** Whether the member is read-only and is not a semisynchronous source. */
  readonly closed: boolean;
  /** Whether the member has an epoch row, the replicated row that records the latest promotion. */
  readonly hasRow: boolean;
  /** The number of commits that are waiting for an acknowledgment. */
  readonly waiting: number;
  /** Whether the member is a semisynchronous source, whose commits wait for acknowledgments. */
  readonly isSource: boolean;
  /** The configured replication source: a member's name, or the placeholder host if fenced. */
  readonly source: string;
  readonly isReceiving: boolean;
  /** Whether the member has received transactions that it has not applied. */
  readonly hasBacklog: boolean;
}

const DOWN: View = {
  text: 'down',
  open: false,
  closed: false,
  hasRow: false,
  waiting: 0,
  isSource: false,
  source: '',
  isReceiving: false,
  hasBacklog: false,
};

/**
 * Reads the members' state in a form in which real and simulated members can be compared. Server
 * UUIDs become stable names, and GTIDs are renumbered from the start of the test's command
 * sequence.
 */
export class Viewer {
  readonly #stage: Stage;
  /** Maps each random server_uuid to a stable name, such as `1.0` for the first UUID of mysql-1. */
  readonly #names = new Map<string, string>();
  readonly #generations: number[] = [0, 0, 0];
  #before: GtidSet = new Map();

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  /**
   * Records the current GTIDs as the baseline. Later snapshots of a member's state omit these
   * GTIDs.
   */
  async begin(): Promise<void> {
    const all = await Promise.all([0, 1, 2].map((index) => this.#stage.status(index)));
    this.#before = union(...all.map((raw) => parseGtidSet(raw?.executed ?? '')));
  }

  async poll(): Promise<readonly View[]> {
    const all = await Promise.all([0, 1, 2].map((index) => this.#stage.status(index)));
    all.forEach((raw, index) => this.#learn(raw, index));
    return all.map((raw) => (raw === undefined ? DOWN : this.#view(raw)));
  }

  #learn(raw: RawStatus | undefined, index: number): void {
    if (raw === undefined || this.#names.has(raw.serverUuid)) return;
    const generation = this.#generations[index] ?? 0;
    this.#generations[index] = generation + 1;
    this.#names.set(raw.serverUuid, `${index}.${generation}`);
  }

  #view(raw: RawStatus): View {
    const executed = parseGtidSet(raw.executed);
    const received = parseGtidSet(raw.receiver?.received ?? '');
    const { receiver, applier, promise, row } = raw;
    const backlog = subtract(received, executed);
    const waiting = raw.sessions?.waiting ?? 0;
    const source = receiver === null ? '' : this.#member(receiver.host, receiver.port);
    const lines = {
      executed: this.#text(executed),
      purged: this.#text(parseGtidSet(raw.purged)),
      backlog: this.#text(backlog),
      waiting,
      flags:
        `${raw.readOnly}${raw.superReadOnly}${raw.offline}${raw.source} trace ${raw.trace} ` +
        `count ${raw.durable.rpl_semi_sync_source_wait_for_replica_count}`,
      receiver:
        receiver === null
          ? 'none'
          : `${receiver.state} ${source} auto ${receiver.auto} error ${receiver.errorNumber}`,
      applier:
        applier === null ? 'none' : `${applier.running}${applier.error === '' ? '' : ' error'}`,
      promise:
        promise === null
          ? 'none'
          : `${promise.host} ` +
            (promise.user === raw.serverUuid.replaceAll('-', '') ? 'own' : 'not own'),
      row:
        row === null
          ? 'none'
          : `${row.epoch} ${row.member} ${this.#names.get(row.serverUuid) ?? '?'}`,
    };
    const text = Object.entries(lines)
      .map(([name, value]) => `${name} ${value}`)
      .join('; ');
    return {
      text,
      open: raw.readOnly === 0 && raw.offline === 0,
      closed: raw.superReadOnly === 1 && raw.source === 0,
      hasRow: row !== null,
      waiting,
      isSource: raw.source === 1,
      source,
      isReceiving: (receiver?.state ?? 'OFF') !== 'OFF',
      hasBacklog: backlog.size > 0,
    };
  }

  #member(host: string, port: number): string {
    return (
      this.#stage.context.platform.members.find(
        (member) => member.host === host && member.port === port,
      )?.name ?? host
    );
  }

  /**
   * Formats a GTID set for comparison: drops the GTIDs from the test setup, and renumbers the rest
   * from 1.
   */
  #text(set: GtidSet): string {
    const shifted = [...subtract(set, this.#before)].map(([uuid, intervals]) => {
      const shift = highest(this.#before, uuid);
      return [
        this.#names.get(uuid) ?? '?',
        intervals.map(({ first, last }) => ({ first: first - shift, last: last - shift })),
      ] as const;
    });
    return formatGtidSet(new Map(shifted)) || 'nothing';
  }
}
