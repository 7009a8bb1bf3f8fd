import { USERS } from '../../../common/names.ts';
import type { Random } from '../../../drills/random.ts';
import type { OpenSession, AdminSession } from '../../../operator/mysql/session.ts';
import type { SimulatedSystem } from '../model.ts';
import { simulatedSessions } from '../mysql/session.ts';
import { HOST } from './network.ts';
import { newProcess } from './timeline.ts';

/** The timeouts for a write, and for probing whether a member is the primary. */
const WRITE_MS = 1000;
const PROBE_MS = 300;
/** The pause between attempts to find the primary. */
const RETRY_MS = 50;
/** A client abandons a write after retrying for this long. */
const GIVE_UP_MS = 10_000;
/** Clients do not read from a replica that has received nothing from its source for this long. */
const FRESH_MS = 1000;

/** The client workload of a simulation run. */
export interface Load {
  readonly writers: number;
  /** A writer's mean pause between writes. */
  readonly pauseMs: number;
  /** The number of readers. Defaults to 1. */
  readonly readers?: number;
  /**
   * Whether writers retry failed writes. Turn retries off to expose bugs in which a member applies
   * the transactions of both the old and the new primary. With retries, both primaries can have the
   * same write, so a duplicate key error would stop the member before the bug shows.
   */
  readonly retries?: boolean;
  /** How long a writer waits for a response, ms. */
  readonly timeoutMs?: number;
}

/**
 * The simulated clients. Writers find the primary as the service does, and retry with the same
 * idempotency key. Readers read from replicas.
 */
export class Clients {
  /** The start time of the most recently started write that was acknowledged. */
  lastBegun = -1;
  acknowledged = 0;
  /** Set this to make the writers stop after their current write. */
  stopped = false;
  readonly #process = newProcess('clients');
  #gapMs = 0;
  #last = 0;
  readonly #system: SimulatedSystem;
  readonly #random: Random;
  readonly #open: OpenSession;
  /** The highest epoch that any client has seen. Primaries of lower epochs are ignored. */
  #epoch = 0;

  constructor(system: SimulatedSystem, random: Random, load: Load) {
    this.#system = system;
    this.#random = random;
    this.#open = simulatedSessions(system, { process: this.#process, host: HOST.clients });
    for (let writer = 0; writer < load.writers; writer += 1) void this.#write(writer, load);
    for (let reader = 0; reader < (load.readers ?? 1); reader += 1) this.#read();
  }

  async #write(writer: number, { pauseMs, retries = true, timeoutMs }: Load): Promise<void> {
    let session: AdminSession | undefined;
    for (let number = 0; !this.stopped; number += 1) {
      await this.#sleep(this.#random.between(0.5, 1.5) * pauseMs);
      const begun = this.#system.timeline.now;
      let isDone = false;
      let mayTry = true;
      while (!isDone && mayTry && this.#system.timeline.now - begun < GIVE_UP_MS) {
        session ??= await this.#findPrimary();
        if (session === undefined) await this.#sleep(RETRY_MS);
        else if (await responded(session, `w${writer}-${number}`, timeoutMs)) {
          this.#succeeded();
          this.lastBegun = Math.max(this.lastBegun, begun);
          isDone = true;
        } else {
          session.end();
          session = undefined;
          mayTry = retries;
        }
      }
    }
  }

  /**
   * The longest time without an acknowledged write, not counting the time before the first
   * acknowledged write.
   */
  gapMs(): number {
    return Math.max(this.#gapMs, this.#system.timeline.now - this.#last);
  }

  #succeeded(): void {
    const { now } = this.#system.timeline;
    if (this.acknowledged > 0) this.#gapMs = Math.max(this.#gapMs, now - this.#last);
    this.acknowledged += 1;
    this.#last = now;
  }

  async #findPrimary(): Promise<AdminSession | undefined> {
    const found = await Promise.all(this.#system.addresses.map((member) => this.#probe(member)));
    let best: { epoch: number; session: AdminSession } | undefined;
    for (const one of found) {
      if (one === undefined) continue;
      if (one.epoch >= Math.max(this.#epoch, best?.epoch ?? 0)) {
        best?.session.end();
        best = one;
      } else one.session.end();
    }
    this.#epoch = Math.max(this.#epoch, best?.epoch ?? 0);
    return best?.session;
  }

  async #probe(
    member: SimulatedSystem['addresses'][number],
  ): Promise<{ epoch: number; session: AdminSession } | undefined> {
    const session = await this.#open({
      member,
      login: { user: USERS.service, password: '' },
      via: 'clients',
      deadlineMs: PROBE_MS,
    }).catch(() => undefined);
    const rows = await session?.query('FIND', PROBE_MS).catch(() => undefined);
    if (session !== undefined && rows?.[0] !== undefined)
      return { epoch: Number(rows[0]['epoch']), session };
    session?.end();
    return undefined;
  }

  /**
   * Picks a random replica, and reads from it if it replicates from the latest known primary. From
   * then on, losing any data that this read returned violates an invariant.
   */
  #read(): void {
    const { members, timeline, checks } = this.#system;
    const member = this.#random.pick(members);
    const { mysqld, disk } = member;
    const hears =
      mysqld?.replication.receiver === 'on' &&
      (mysqld.replication.heardMs() ?? Infinity) < FRESH_MS;
    if (
      mysqld !== undefined &&
      mysqld.process.pausedAt === undefined &&
      !mysqld.offline &&
      !mysqld.stopping &&
      mysqld.readOnly &&
      hears &&
      (disk.row?.epoch ?? 0) >= this.#epoch
    ) {
      checks.shown(member);
    }
    timeline.after(this.#random.between(200, 800), () => this.#read(), this.#process);
  }

  #sleep(ms: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#system.timeline.after(ms, resolve, this.#process);
    return promise;
  }
}

const responded = (session: AdminSession, key: string, timeoutMs = WRITE_MS): Promise<boolean> =>
  session.query('WRITE', timeoutMs, [key]).then(
    () => true,
    () => false,
  );
