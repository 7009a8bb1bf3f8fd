import { EMPTY_GTID_SET, type GtidSet } from '../../common/gtid/set.ts';
import { controlOf, type Context } from '../act/context.ts';
import {
  describeWriters,
  longAmong,
  type Writer,
  type WriterCheck,
} from '../decide/failover/writers.ts';
import { responding, type ClusterObservation } from '../decide/observation.ts';
import { servingPrimary } from '../decide/roles.ts';
import { readWriters, WRITERS_POLL_MS } from '../mysql/status/writers.ts';

/** An older sample does not permit a switchover, ms. */
const FRESH_MS = 1000;

/** The samples of one primary, for one planned change. */
interface Pending {
  readonly name: string;
  /** The administrator's request; undefined if the primary is about to be stopped. */
  readonly request: ClusterObservation['switchover'];
  readonly since: number;
  long: readonly Writer[] | undefined;
  committed: GtidSet;
  sampledAt: number;
  isReading: boolean;
}

/** Samples the primary's writers, but only while a planned change of the primary is pending. */
export class WriterWatch {
  readonly #context: Context;
  readonly #nudge: () => void;
  #pending: Pending | undefined;

  constructor(context: Context, nudge: () => void) {
    this.#context = context;
    this.#nudge = nudge;
  }

  /** Adds what is known of the writers to an observation. */
  addTo(observation: ClusterObservation): ClusterObservation {
    const pending = this.#pendingIn(observation);
    if (pending === undefined) return observation;
    const now = this.#context.clock.now();
    const { long, committed, since, sampledAt } = pending;
    const isUsable = now - sampledAt < FRESH_MS || long?.length !== 0;
    const writers: WriterCheck = {
      long: isUsable ? long : undefined,
      committed,
      waitedMs: now - since,
    };
    return { ...observation, writers };
  }

  /** Takes a sample in the background if one is due. */
  poll(observation: ClusterObservation): void {
    const pending = this.#pendingIn(observation);
    if (pending === undefined || pending.isReading) return;
    if (this.#context.clock.now() - pending.sampledAt < WRITERS_POLL_MS) return;
    pending.isReading = true;
    // The status poll reports what is wrong with a member that does not respond.
    void this.#sample(pending)
      .catch(() => undefined)
      .finally(() => (pending.isReading = false));
  }

  #pendingIn({ members, leaving, switchover: request }: ClusterObservation): Pending | undefined {
    const { clock, locks } = this.#context;
    if (request === undefined && leaving.length === 0) return (this.#pending = undefined);
    const name = servingPrimary(members)?.name;
    if (name === undefined || !locks.leads) return undefined;
    if (request === undefined && !leaving.includes(name)) return (this.#pending = undefined);
    const last = this.#pending;
    if (last?.name === name && last.request === request) return last;
    return (this.#pending = {
      name,
      request,
      since: last?.name === name && leaving.includes(name) ? last.since : clock.now(),
      long: undefined,
      committed: EMPTY_GTID_SET,
      sampledAt: -Infinity,
      isReading: false,
    });
  }

  async #sample(pending: Pending): Promise<void> {
    const { clock, journal, locks, watch } = this.#context;
    const { name, long: before } = pending;
    await locks.of(name).take();
    const long = longAmong(await readWriters(controlOf(this.#context, name)), before);
    const hasEnded = before?.some((one) => !isAmong(long, one)) ?? true;
    if (hasEnded) {
      await watch.refresh([name]);
      const primary = watch.known().find((member) => member.name === name);
      pending.committed = primary?.status?.executed ?? pending.committed;
    }
    if (long.length > 0 && before?.some((one) => isAmong(long, one)) !== true) {
      journal.note(
        'LONG_WRITER',
        `A planned change of the primary found a long writer on ${name}: ${describeWriters(long)}`,
      );
    }
    pending.long = long;
    pending.sampledAt = clock.now();
    this.#nudge();
    if (!hasEnded) return;
    for (const member of responding(watch.known()))
      if (member.name !== name) void watch.refresh([member.name]).then(this.#nudge);
  }
}

/** Whether the same transaction is still there. A younger one of that session is another. */
const isAmong = (writers: readonly Writer[], { session, seconds }: Writer): boolean =>
  writers.some((one) => one.session === session && one.seconds >= seconds);
