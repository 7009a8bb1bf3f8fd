import { contains } from '../../common/gtid/set.ts';
import type { Context } from '../act/context.ts';
import type { MemberObservation } from '../decide/observation.ts';
import { lastPrimary, servingPrimary } from '../decide/roles.ts';
import { pollMember, type Access } from '../mysql/poller.ts';
import type { AdminSession } from '../mysql/session.ts';
import { freeBytesOf, spaceOf } from '../mysql/status/disk-space.ts';
import { unknownPosition } from '../volumes/purger.ts';
import { VolumeReconciler } from '../volumes/reconciler.ts';
import { applyingIn } from './applying.ts';
import { blameFullDisks, suspectsIn, type Blocker } from './blockers.ts';
import type { Diagnosis, MemberDiagnosis } from './diagnosis.ts';
import { PrimaryHistory } from './lag.ts';
import { LastingSuspects } from './lasting.ts';
import { SyncHistory } from './relay-log-sync.ts';
import type { Sample } from './sample.ts';
import { takeSample } from './take-sample.ts';

/** Interval between samples of a member, ms. It is shorter while something may be blocked. */
const POLL_MS = 1000;
const SUSPECT_POLL_MS = 500;
/** A member that has not responded for this long gets an event, ms. */
const SILENT_MS = 5000;

/**
 * Whether a cause of blocked writes belongs in the event log. Stalled commits are excluded, because
 * the control loop already reports them. Table locks that nobody waits for are excluded, because
 * they are normal while a dump is loaded.
 */
const isEvent = ({ kind, waiting }: Blocker): boolean =>
  kind !== 'commit' && (kind !== 'table-lock' || waiting > 0);

interface Sampled {
  readonly sample: Sample;
  /** When the sample was taken, on the operator's monotonic clock, ms. */
  readonly at: number;
  readonly suspects: LastingSuspects;
}

/**
 * Finds blocked writes, replication lag, slow appliers and slow syncs. The findings are only
 * reported, and no decision of the control loop depends on them. Sampling continues during a
 * failover and while the operator is paused. Each sample also gives the member's volume reconciler
 * the free space.
 */
export class Diagnostics {
  readonly #context: Context;
  readonly #history = new PrimaryHistory();
  readonly #sampled = new Map<string, Sampled>();
  readonly #syncs: ReadonlyMap<string, SyncHistory>;
  readonly #volumes: ReadonlyMap<string, VolumeReconciler>;
  /** The members whose long silence has been recorded. */
  readonly #silent = new Set<string>();

  constructor(context: Context) {
    this.#context = context;
    this.#syncs = new Map(context.platform.members.map(({ name }) => [name, new SyncHistory()]));
    const archive = unknownPosition();
    this.#volumes = new Map(
      context.platform.members.map((one) => [
        one.name,
        new VolumeReconciler(context, one, archive),
      ]),
    );
  }

  /** Samples all members until the signal is aborted. */
  start(access: Access, signal: AbortSignal): void {
    for (const member of this.#context.platform.members) {
      signal.addEventListener('abort', () => this.#volumes.get(member.name)?.stop());
      void pollMember(access, member, {
        signal,
        poll: (session) => this.#poll(member.name, session, access),
        failed: () => {
          this.#failed(member.name);
          this.#volumes.get(member.name)?.probe(access);
        },
        isResting: () =>
          this.#context.watch.isResting(member.name) &&
          this.#sampled.get(member.name)?.suspects.hasAny !== true,
      });
    }
  }

  async #poll(member: string, session: AdminSession, access: Access): Promise<number> {
    const { clock, journal, locks, platform } = this.#context;
    const suspects = this.#sampled.get(member)?.suspects ?? new LastingSuspects();
    const sample = await takeSample(session, suspects.hasAny);
    const space = await spaceOf(sample.volume, platform);
    const freeBytes = space?.free ?? (await freeBytesOf(sample.volume, platform));
    this.#volumes.get(member)?.update(space, access);
    if (this.#silent.delete(member)) journal.note('MEMBER_RESPONDS', `${member} responds again`);
    const known = new Set(suspects.blockers.map(({ key }) => key));
    const at = clock.now();
    suspects.update(suspectsIn({ ...sample, member, freeBytes }), sample.transactions, at);
    this.#sampled.set(member, { sample, at, suspects });
    const members = this.#context.watch.known();
    const isPrimary = member === lastPrimary(members)?.name;
    if (isPrimary) this.#recordPrimary(members);
    this.#recordSyncs(member);
    const fresh = suspects.blockers.find(
      (blocker) =>
        !known.has(blocker.key) && isEvent(blocker) && (isPrimary || blocker.blocksApplier),
    );
    // Warn only while a primary is serving, because a demotion blocks writes on purpose.
    if (fresh !== undefined && locks.leads && servingPrimary(members) !== undefined) {
      journal.warn(
        isPrimary ? 'WRITES_BLOCKED' : 'APPLIER_BLOCKED',
        `${isPrimary ? 'Writes are' : 'The applier is'} blocked on ${member}: ` + fresh.reason,
      );
    }
    return suspects.hasAny ? SUSPECT_POLL_MS : POLL_MS;
  }

  #failed(member: string): void {
    this.#sampled.delete(member);
    this.#recordSyncs(member);
    this.#recordSilence(member);
  }

  /** Records a member that is frozen, cut off or down for long, which may cause no other event. */
  #recordSilence(member: string): void {
    const { watch, locks, journal } = this.#context;
    const silentMs = watch.lastContactMs().get(member) ?? 0;
    if (silentMs < SILENT_MS || !locks.leads || this.#silent.has(member)) return;
    this.#silent.add(member);
    journal.warn(
      'MEMBER_UNRESPONSIVE',
      `${member} has not responded for ${Math.round(silentMs / 1000)} s`,
    );
  }

  #recordPrimary(members: readonly MemberObservation[]): void {
    const primary = servingPrimary(members);
    if (primary === undefined) return;
    const {
      name,
      status: { executed },
    } = primary;
    this.#history.record(name, { executed, at: this.#respondedAt(name) });
    this.#history.prune(members.flatMap(({ status }) => status?.executed ?? []));
  }

  #recordSyncs(member: string): void {
    const { clock, watch } = this.#context;
    const observed = watch.known().find(({ name }) => name === member);
    if (observed !== undefined) this.#syncs.get(member)?.record(observed, clock.now());
  }

  #respondedAt(member: string): number {
    const { clock, watch } = this.#context;
    return clock.now() - (watch.lastContactMs().get(member) ?? 0);
  }

  /** Whether a member responds, and its volume is not known to be almost full. */
  hasSpace(member: string): boolean {
    const { isFull, report } = this.#volumes.get(member) ?? {};
    return this.#sampled.has(member) && isFull !== true && report?.state !== 'critical';
  }

  /** Builds the diagnosis from the latest samples, without sending a query. */
  diagnose(members: readonly MemberObservation[]): Diagnosis {
    const primary = lastPrimary(members);
    const now = this.#context.clock.now();
    // After its reserve is released, a member has some space, but MySQL may wait for another minute.
    const full = [...this.#volumes]
      .filter(([name, { isFull, report }]) => {
        const sampled = this.#sampled.get(name);
        if (sampled === undefined) return isFull || report?.state === 'critical';
        return isFull || sampled.suspects.blockers.some(({ kind }) => kind === 'disk');
      })
      .map(([name]) => name);
    return new Map(
      members.map((member): [string, MemberDiagnosis] => {
        const { sample, suspects } = this.#sampled.get(member.name) ?? {};
        const isPrimary = member.name === primary?.name;
        const blockers = (suspects?.blockers ?? [])
          .filter(({ blocksApplier }) => isPrimary || blocksApplier)
          .map((blocker) => blameFullDisks(blocker, full))
          .map(({ kind, session, waiting, seconds, reason, remedy }) => ({
            kind,
            session,
            waiting,
            seconds,
            reason,
            remedy,
          }));
        return [
          member.name,
          {
            lagSeconds: isPrimary ? 0 : Math.round(this.lagMs(member, primary)) / 1000,
            applying: sample === undefined ? null : applyingIn(sample),
            blockers,
            relayLogSync: this.#syncs.get(member.name)?.describe(member, now) ?? null,
            volume: this.#volumes.get(member.name)?.report ?? null,
            ...this.#context.warmth.of(member.name),
          },
        ];
      }),
    );
  }

  lagMs({ name, status }: MemberObservation, primary: MemberObservation | undefined): number {
    if (status === undefined) return 0;
    const { executed, received } = status;
    const byHistory = this.#history.lagMs({ executed, at: this.#respondedAt(name) });
    const own = this.#sampled.get(name);
    const [worker] = own?.sample.workers ?? [];
    if (own === undefined || worker === undefined || contains(executed, received)) return byHistory;
    // `byHistory` is based on when this operator first saw each GTID, so it misses lag from before
    // the operator started. Therefore also measure the lag from the commit timestamp of the
    // transaction being applied.
    const source = this.#sampled.get(primary?.name ?? '') ?? own;
    const sourceNowMs = source.sample.now * 1000 + own.at - source.at;
    return Math.max(byHistory, sourceNowMs - worker.committedAt * 1000);
  }
}
