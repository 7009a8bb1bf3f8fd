import { EMPTY_GTID_SET, type GtidSet } from '../../common/gtid/set.ts';
import type { Context } from '../act/context.ts';
import { responding } from '../decide/observation.ts';
import { isUrgent, marginOf, planPurge, type PurgePlan, type Space } from '../decide/purge.ts';
import { printable } from '../diagnose/text.ts';
import type { CodeOfLevel } from '../event-codes.ts';
import {
  bytesOf,
  evictReaders,
  purgeOldest,
  readArchived,
  readOldest,
  type BinaryLog,
} from '../mysql/binary-logs.ts';
import { errnoOf, type AdminSession } from '../mysql/session.ts';
import { activePeerOf } from '../site/observation.ts';
import { formatBytes } from './report.ts';

/** A purge rewrites the index. Without room for that, it would block all access to the logs. */
export const PURGE_NEEDS_BYTES = 2 ** 20;
/**
 * How long a purge may take to show in the free space, ms. The member must delete the files' links
 * in `binlogs-kept`, and a pod measures its volume only every ten seconds.
 */
const SETTLE_MS = { local: 4000, pod: 16_000 };
/** Disconnected readers get this many short waits to release their files, before they reconnect. */
const EVICTION = { attempts: 5, waitMs: 10 };
/** Purging is continuous on a busy member, so each kind of event is recorded only this often, ms. */
const EVENT_EVERY_MS = { info: 24 * 3_600_000, warning: 3_600_000 };

const OBSTACLES = new Map([
  [1227, 'the operator gets the privilege for that when this release restarts the member'],
  [4085, 'a session holds LOCK INSTANCE FOR BACKUP'],
]);

type Purge = PurgePlan & { readonly kind: 'purge' };

/** What the backup process last published on any member. A closed member has no session of it. */
export interface ArchivePosition {
  gtids: GtidSet;
}

export const unknownPosition = (): ArchivePosition => ({ gtids: EMPTY_GTID_SET });

/** Purges one member's binary logs when its volume is short of space. */
export class Purger {
  readonly #context: Context;
  readonly #member: string;
  readonly #archive: ArchivePosition;
  readonly #recordedAt = new Map<string, number>();
  /** The sum of the free space and the binary logs before each recent purge. */
  #recent: readonly { readonly room: number; readonly at: number }[] = [];

  constructor(context: Context, member: string, archive: ArchivePosition) {
    this.#context = context;
    this.#member = member;
    this.#archive = archive;
  }

  /** @returns why an urgent purge is impossible; undefined if it succeeded or is not urgent */
  async purge(
    session: AdminSession,
    measured: Space,
    logs: readonly BinaryLog[],
  ): Promise<string | undefined> {
    const { clock, platform, watch } = this.#context;
    const logBytes = bytesOf(logs);
    const space = this.#settled(measured, logBytes);
    const missing = marginOf(space.size, logBytes) - space.free;
    if (missing <= 0) return undefined;
    const urgently = (reason: string): string | undefined =>
      isUrgent(space, logBytes) ? reason : undefined;
    if (platform.paused()) return urgently('the operator is paused');
    if (measured.free < PURGE_NEEDS_BYTES) return undefined;
    const oldest = await readOldest(session, logs, missing);
    const archived = await this.#archived(session);
    const site = this.#context.peer.observation;
    const plan = planPurge({
      members: watch.known(),
      member: this.#member,
      space,
      logBytes,
      oldest,
      archived,
      source: site && activePeerOf(site)?.executed,
    });
    if (plan.kind !== 'purge') return plan.kind === 'blocked' ? plan.reason : undefined;
    if (!this.#context.locks.leads) return undefined;
    try {
      if (await this.#execute(session, logs, plan)) this.#record(plan, space);
      this.#recent = [...this.#recent, { room: measured.free + logBytes, at: clock.now() }];
      return undefined;
    } catch (error) {
      const errno = errnoOf(error);
      if (errno === undefined) throw error;
      return urgently(OBSTACLES.get(errno) ?? printable((error as Error).message));
    }
  }

  /** Adds the space that recent purges are about to free. */
  #settled({ size, free }: Space, logBytes: number): Space {
    const { clock, platform } = this.#context;
    const settleMs = platform.volumeBytes === undefined ? SETTLE_MS.pod : SETTLE_MS.local;
    this.#recent = this.#recent.filter(({ at }) => clock.now() - at < settleMs);
    return { size, free: Math.max(free, ...this.#recent.map(({ room }) => room - logBytes)) };
  }

  async #archived(session: AdminSession): Promise<GtidSet | undefined> {
    if (this.#context.platform.hasBackups !== true) return undefined;
    const published = await readArchived(session);
    if (published !== undefined) this.#archive.gtids = published;
    return this.#archive.gtids;
  }

  /** @returns whether all files of the plan are gone */
  async #execute(session: AdminSession, logs: readonly BinaryLog[], plan: Purge): Promise<boolean> {
    const { clock, watch } = this.#context;
    const last = plan.logs.at(-1)?.name;
    const attempt = async (): Promise<boolean> =>
      (await purgeOldest(session, logs, plan.logs.length)).every(({ name }) => name !== last);
    if (await attempt()) return true;
    if (!plan.evictsReaders) return false;
    const spared = responding(watch.known()).filter(({ name }) => !plan.abandoned.includes(name));
    await evictReaders(
      session,
      spared.map(({ status }) => status.serverUuid),
    );
    this.#warn(
      'BINLOG_READERS_DISCONNECTED',
      `${this.#member} is short of space, and disconnected the clients of its binary logs to ` +
        `purge ${last}. A client that has not read that file must start from a new snapshot`,
    );
    for (let attempts = 0; attempts < EVICTION.attempts; attempts += 1) {
      await clock.sleep(EVICTION.waitMs);
      if (await attempt()) return true;
    }
    return false;
  }

  #record({ abandoned, outrunsArchive }: Purge, { free, size }: Space): void {
    const purged =
      `${this.#member} had ${formatBytes(free)} of ${formatBytes(size)} free, ` +
      'and purged binary logs';
    if (this.#isDue('BINLOGS_PURGED_FOR_SPACE', EVENT_EVERY_MS.info))
      this.#context.journal.note('BINLOGS_PURGED_FOR_SPACE', `${purged} before they expired`);
    if (abandoned.length > 0) {
      this.#warn(
        'REPLICA_BINLOGS_PURGED',
        `${purged} that ${abandoned.join(' and ')} had not applied. A re-seed may follow`,
      );
    }
    if (outrunsArchive) {
      this.#warn(
        'UNARCHIVED_BINLOGS_PURGED',
        `${purged} that the backup archive lacks. Once all members have, that period cannot be ` +
          'restored. Repair the backups, which then take a new full backup',
      );
    }
  }

  #warn(code: CodeOfLevel<'warning'>, text: string): void {
    if (this.#isDue(code, EVENT_EVERY_MS.warning)) this.#context.journal.warn(code, text);
  }

  #isDue(code: string, everyMs: number): boolean {
    const now = this.#context.clock.now();
    if (now - (this.#recordedAt.get(code) ?? -Infinity) < everyMs) return false;
    this.#recordedAt.set(code, now);
    return true;
  }
}
