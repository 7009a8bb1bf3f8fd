import { EpochLease } from '../../../common/mysql-client/topology/epoch-lease.ts';
import type { MemberAddress } from '../../../common/mysql/members.ts';
import { USERS } from '../../../common/names.ts';
import type { AdminSession, Row } from '../../../operator/mysql/session.ts';
import type { Clock } from '../../../operator/ports.ts';
import type { SimulatedSystem } from '../model.ts';
import { simulatedSessions } from '../mysql/session.ts';
import { HEALED_MS } from '../schedule.ts';
import { Violation } from '../violation.ts';
import { HOST } from './network.ts';
import { clockOf } from './operators.ts';
import { newProcess } from './timeline.ts';

/** The pause between reads. It is shorter than a lease, so that some reads fall into its end. */
const PAUSE_MS = 8;
const SEARCH_MS = 200;
const QUERY_MS = 20_000;

/**
 * A gateway with one client that only reads, and the real {@link EpochLease}. As the worst case, it
 * never learns of a failover while its primary responds.
 */
class SimulatedGateway {
  readonly #system: SimulatedSystem;
  readonly #host: number;
  readonly #process = newProcess('gateway');
  readonly #clock: Clock;

  constructor(system: SimulatedSystem, host: number) {
    this.#system = system;
    this.#host = host;
    this.#clock = clockOf(system, this.#process);
  }

  /** Reads from a member whenever that member is a primary, until all faults have ended. */
  async serve(member: MemberAddress): Promise<void> {
    const query = this.#connectionTo(member);
    while (this.#clock.now() < HEALED_MS) {
      await this.#clock.sleep(SEARCH_MS);
      const found = await query('FIND');
      if (found === undefined) continue;
      const epoch = Number(found['epoch']);
      const lease = this.#leaseOf(member, epoch);
      while (this.#clock.now() < HEALED_MS) {
        lease.keep(this.#clock.now());
        const result = await query('READ');
        if (result?.['epoch'] !== epoch || !(await lease.cover(this.#clock.now(), QUERY_MS))) break;
        if (result['isDeposed'] === true) this.#fail(member, epoch);
        await this.#clock.sleep(PAUSE_MS);
      }
      lease.end();
    }
  }

  #leaseOf(primary: MemberAddress, epoch: number): EpochLease {
    const onPrimary = this.#connectionTo(primary);
    const onOthers = this.#system.addresses
      .filter((member) => member !== primary)
      .map((member) => this.#connectionTo(member));
    return new EpochLease({
      clock: this.#clock,
      replicas: onOthers.map(
        (query) => async () => Number((await query('LATEST EPOCH'))?.['epoch']) <= epoch,
      ),
      commit: async () => (await onPrimary('WRITE', 'FIND'))?.['epoch'] === epoch,
    });
  }

  /** Returns a function that runs statements, and returns the last one's row unless any fails. */
  #connectionTo(member: MemberAddress): (...statements: string[]) => Promise<Row | undefined> {
    const open = simulatedSessions(this.#system, { process: this.#process, host: this.#host });
    const login = { user: USERS.service, password: '' };
    let session: AdminSession | undefined;
    return async (...statements) => {
      try {
        session ??= await open({ member, login, via: 'clients', deadlineMs: QUERY_MS });
        let row: Row | undefined;
        for (const sql of statements) [row] = await session.query(sql, QUERY_MS, ['confirmation']);
        return row;
      } catch {
        session?.end();
        session = undefined;
        return undefined;
      }
    };
  }

  #fail({ name }: MemberAddress, epoch: number): void {
    // Only an error in a callback of the timeline ends the run.
    this.#system.timeline.after(0, () => {
      throw new Violation(
        'no result from a deposed primary',
        `a gateway returned what ${name} of epoch ${epoch} read after a successor had accepted clients`,
      );
    });
  }
}

/** Starts a gateway beside each member, which shares its partitions, and one beside the clients. */
export function startGateways(system: SimulatedSystem): void {
  for (const [index, member] of system.addresses.entries())
    for (const host of [index, HOST.clients]) void new SimulatedGateway(system, host).serve(member);
}
