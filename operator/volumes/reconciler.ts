import type { MemberAddress } from '../../common/mysql/members.ts';
import { FULL_BYTES } from '../../common/mysql/reserve-request.ts';
import type { Context } from '../act/context.ts';
import { marginOf, type Space } from '../decide/purge.ts';
import { bytesOf, listBinaryLogs } from '../mysql/binary-logs.ts';
import { adminSession, type Access } from '../mysql/poller.ts';
import { requestReserve } from '../mysql/request-reserve.ts';
import { errnoOf, type AdminSession } from '../mysql/session.ts';
import { readDataSizes, readVolume } from '../mysql/status/disk-space.ts';
import { Purger, type ArchivePosition } from './purger.ts';
import {
  LOW_SHARE,
  reportVolume,
  unmeasuredWarning,
  type Survey,
  type VolumeReport,
} from './report.ts';

/** The interval between listings of the binary logs while no purge is near, ms. */
const LIST_MS = 60_000;
/** The interval between requests for the reserve of a full member, ms. */
const REQUEST_MS = 10_000;
/** The interval between measurements of a member whose polls fail, ms. */
const PROBE_MS = 5000;
/**
 * The data is measured again after this long, or when the space for it has changed by this share
 * of the volume. That opens every tablespace.
 */
const MEASURE = { everyMs: 300_000, leastMs: 5000, share: 1 / 100 };

/**
 * Keeps free space on one member's volume, and reports what uses it. It sends no statement while a
 * quarter of the volume is free.
 */
export class VolumeReconciler {
  readonly #context: Context;
  readonly #member: MemberAddress;
  readonly #purger: Purger;
  #space: Space | undefined;
  #survey: Survey = { data: 0, binaryLogs: 0, relayLogs: 0, largest: [], obstacle: undefined };
  #session: AdminSession | undefined;
  #isWorking = false;
  #isStopped = false;
  #listedAt = -Infinity;
  #measured = { at: -Infinity, room: 0 };
  #requestedAt = -Infinity;
  #probedAt = -Infinity;
  #wasLow = false;

  constructor(context: Context, member: MemberAddress, archive: ArchivePosition) {
    this.#context = context;
    this.#member = member;
    this.#purger = new Purger(context, member.name, archive);
  }

  /** Null until the volume has been measured. */
  get report(): VolumeReport | null {
    const space = this.#space;
    if (space === undefined) return null;
    // Until MySQL has reported the sizes, binary logs cannot be told from what a purge leaves.
    const isSurveyed = this.#measured.at > -Infinity;
    const report = reportVolume(this.#member.name, space, this.#survey);
    if (isSurveyed) return report;
    return report.state === 'critical'
      ? { ...report, usage: null, warning: unmeasuredWarning(this.#member.name, space) }
      : { ...report, state: 'ok', usage: null, warning: null };
  }

  /**
   * Takes a new measurement of the volume, and starts any work that it calls for. That work has a
   * session of its own, because its statements can block on a full disk.
   */
  update(space: Space | undefined, access: Access): void {
    this.#space = space;
    if (this.isFull) this.#requestReserve(access);
    if (this.#isWorking || this.#isStopped) return;
    if (space === undefined || space.free >= space.size / 4) {
      this.#survey = { ...this.#survey, obstacle: undefined };
      this.#endSession();
      return this.#recordChange();
    }
    const isNear = space.free < 2 * marginOf(space.size, this.#survey.binaryLogs);
    if (!isNear && this.#context.clock.now() - this.#listedAt < LIST_MS) return;
    this.#isWorking = true;
    void this.#work(access)
      // The status poll reports a member that does not respond, and the next update retries.
      .catch(() => this.#endSession())
      .finally(() => {
        this.#isWorking = false;
        if (!isNear || this.#isStopped) this.#endSession();
      });
  }

  /**
   * Measures the volume of a member whose polls fail. A relay log that waits for space blocks every
   * query about replication, but not this one. If this fails too, the last measurement stays,
   * because a full disk also makes mysqld exit.
   */
  probe(access: Access): void {
    const { clock, platform } = this.#context;
    if (clock.now() - this.#probedAt < PROBE_MS) return;
    this.#probedAt = clock.now();
    void adminSession(access, this.#member)
      .then((session) => readVolume(session, platform).finally(() => session.end()))
      .then(
        ({ space }) => this.update(space, access),
        () => undefined,
      );
  }

  get isFull(): boolean {
    return this.#space !== undefined && this.#space.free < FULL_BYTES;
  }

  /** Closes the connection permanently. */
  stop(): void {
    this.#isStopped = true;
    this.#endSession();
  }

  /** Waiting writes soon use up the reserve, so it is released only when a purge can follow. */
  #requestReserve(access: Access): void {
    const { clock, platform } = this.#context;
    if (platform.paused() || clock.now() - this.#requestedAt < REQUEST_MS) return;
    this.#requestedAt = clock.now();
    void adminSession(access, this.#member)
      .then((session) => requestReserve(session, clock).finally(() => session.end()))
      .catch(() => undefined);
  }

  #endSession(): void {
    this.#session?.end();
    this.#session = undefined;
  }

  async #work(access: Access): Promise<void> {
    if (this.#session?.alive !== true) this.#session = await adminSession(access, this.#member);
    const session = this.#session;
    // The listing comes last if the disk is full, because it may then block until space is freed.
    if (this.report?.state === 'critical') await this.#measure(session);
    const logs = await listBinaryLogs(session);
    this.#listedAt = this.#context.clock.now();
    this.#survey = { ...this.#survey, binaryLogs: bytesOf(logs) };
    if (this.#space === undefined || this.#isStopped) return;
    const obstacle = await this.#purger.purge(session, this.#space, logs);
    this.#survey = { ...this.#survey, obstacle };
    const { free, size } = this.#space;
    if (obstacle !== undefined || free + bytesOf(logs) < size * LOW_SHARE)
      await this.#measure(session);
    this.#recordChange();
  }

  async #measure(session: AdminSession): Promise<void> {
    const { free = 0, size = 0 } = this.#space ?? {};
    const now = { at: this.#context.clock.now(), room: free + this.#survey.binaryLogs };
    const hasChanged = Math.abs(now.room - this.#measured.room) > size * MEASURE.share;
    if (now.at - this.#measured.at < (hasChanged ? MEASURE.leastMs : MEASURE.everyMs)) return;
    // An SQL error must not prevent the purge that follows.
    const sizes = await readDataSizes(session).catch((error: unknown) => {
      if (errnoOf(error) === undefined) throw error;
    });
    this.#survey = { ...this.#survey, ...sizes };
    this.#measured = now;
  }

  #recordChange(): void {
    const { journal, locks } = this.#context;
    const { report } = this;
    if (report === null || !locks.leads) return;
    const { warning, freeBytes, sizeBytes } = report;
    if (warning !== null && !this.#wasLow) {
      this.#wasLow = true;
      journal.warn('VOLUME_LOW', `${warning.reason} ${warning.remedy}`);
    }
    // The volume must be clearly above the threshold, or each rotation could record two events.
    const less = { size: sizeBytes, free: freeBytes * 0.8 };
    if (this.#wasLow && reportVolume(this.#member.name, less, this.#survey).state === 'ok') {
      this.#wasLow = false;
      journal.note('VOLUME_RECOVERED', `The volume of ${this.#member.name} has enough space again`);
    }
  }
}
