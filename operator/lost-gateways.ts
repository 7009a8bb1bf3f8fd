import type { MemberAddress } from '../common/mysql/members.ts';
import { FIRST_SITE, gatewayIndex } from '../common/mysql/sites.ts';
import { MAX_GATEWAYS } from '../common/names.ts';
import type { Context } from './act/context.ts';
import { servingPrimary } from './decide/roles.ts';
import {
  killSessionsOf,
  processesOn,
  readLeases,
  sendsHeartbeats,
  type GatewayLease,
} from './mysql/locks/gateway-leases.ts';
import { adminSession, type Access } from './mysql/poller.ts';
import type { AdminSession } from './mysql/session.ts';
import { isStandby } from './site/decide.ts';

const POLL_MS = 1000;
/** The interval while no gateway has sessions. A silent gateway keeps its lease for longer. */
const EMPTY_POLL_MS = 4000;
/** How long the gateways get to reach a primary before a new leader takes any of them for lost. */
const SETTLE_MS = 3000;
/** How long the operator keeps trying to kill a lost gateway's sessions on an unreachable member. */
const RETAIN_MS = 600_000;

/**
 * Reports each revoked lease of a gateway (`gateway/failover/lease.ts`), and kills that gateway's leftover
 * MySQL sessions. Two kinds of session are left over: those on replicas, and those with the
 * SYSTEM_USER privilege.
 * Killing a SYSTEM_USER session requires the same privilege, which the gateways' account lacks. A
 * stored procedure cannot lend the privilege, because MySQL checks the caller instead of the
 * definer.
 */
export class LostGateways {
  readonly #context: Context;
  /** The members that may have leftover sessions, and since when. */
  readonly #unswept = new Map<MemberAddress, number>();
  readonly #sweeping = new Set<MemberAddress>();
  #leases: readonly GatewayLease[] = [];
  /** Whether leases may have been revoked while this operator did not lead the writable site. */
  #hasMissed = true;
  #primary: { name: string; session: AdminSession; since: number } | undefined;

  constructor(context: Context) {
    this.#context = context;
  }

  /**
   * Polls the primary while this operator leads, until the signal is aborted. Errors are ignored,
   * because the control loop already reports failed members.
   */
  start(access: Access, signal: AbortSignal): void {
    signal.addEventListener('abort', () => this.#disconnect());
    void this.#run(access, signal);
  }

  async #run(access: Access, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.#poll(access).catch(() => this.#disconnect());
      const isCalm =
        !this.#hasMissed &&
        this.#unswept.size === 0 &&
        !this.#leases.some(({ mayHaveSessions }) => mayHaveSessions);
      await access.clock.sleep(isCalm ? EMPTY_POLL_MS : POLL_MS, signal).catch(() => undefined);
    }
    this.#disconnect();
  }

  /**
   * Only the primary is queried. A replica might not have a revocation yet, because a lost gateway's
   * session can hold a lock that blocks replication.
   */
  async #poll(access: Access): Promise<void> {
    const { locks, platform, clock, watch, peer } = this.#context;
    if (!locks.leads || isStandby({ members: watch.known(), site: peer.observation })) {
      this.#leases = [];
      this.#hasMissed = true;
    }
    const member = locks.leads ? this.#servingPrimary() : undefined;
    if (member?.name !== this.#primary?.name) this.#disconnect();
    if (member === undefined) return;
    const { session, since } = (this.#primary ??= {
      name: member.name,
      session: await adminSession(access, member),
      since: clock.now(),
    });
    const leases = await readLeases(session);
    if (this.#servingPrimary() !== member) return;
    const revoked = this.#leases.filter(({ id }) => !leases.some((lease) => lease.id === id));
    this.#leases = leases;
    for (const lease of revoked) this.#report(lease);
    const catchesUp = this.#hasMissed && clock.now() - since >= SETTLE_MS;
    if (catchesUp) this.#hasMissed = false;
    if (catchesUp || revoked.length > 0)
      for (const one of platform.members) this.#unswept.set(one, clock.now());
    if (!platform.paused())
      for (const [one, at] of this.#unswept) void this.#sweep(access, one, at, session);
  }

  #servingPrimary(): MemberAddress | undefined {
    const { platform, watch } = this.#context;
    const primary = servingPrimary(watch.known());
    return platform.members.find(({ name }) => name === primary?.name);
  }

  #disconnect(): void {
    this.#primary?.session.end();
    this.#primary = undefined;
  }

  #report({ gateway, id }: GatewayLease): void {
    const { id: site = FIRST_SITE, peer } = this.#context.platform.sites?.read() ?? {};
    const own = gatewayIndex(site, gateway);
    const name =
      peer !== undefined && own >= MAX_GATEWAYS / 2
        ? `gateway-${gatewayIndex(peer.id, gateway)} of the other site`
        : `gateway-${own}`;
    this.#context.journal.note(
      'GATEWAY_LEASE_REVOKED',
      `${name} stopped sending heartbeats, so its lease ${id.slice(0, 8)} was revoked ` +
        'and its sessions were closed. Unless it was stopped, check its network and CPU',
    );
  }

  /** Never rejects. A member that fails is swept again after the next poll. */
  async #sweep(
    access: Access,
    member: MemberAddress,
    dueAt: number,
    primary: AdminSession,
  ): Promise<void> {
    if (this.#sweeping.has(member)) return;
    this.#sweeping.add(member);
    const isDone = await this.#killLeftovers(access, member, primary).then(
      () => true,
      () => this.#context.clock.now() - dueAt > RETAIN_MS,
    );
    if (isDone && this.#unswept.get(member) === dueAt) this.#unswept.delete(member);
    this.#sweeping.delete(member);
  }

  /** Kills the sessions of each gateway process that has neither a lease nor heartbeats. */
  async #killLeftovers(
    access: Access,
    member: MemberAddress,
    primary: AdminSession,
  ): Promise<void> {
    const session = await adminSession(access, member);
    try {
      for (const process of await processesOn(session)) {
        if (this.#leases.some((lease) => lease.process === process)) continue;
        if (await sendsHeartbeats(primary, process)) continue;
        if ((await killSessionsOf(session, process)) > 0)
          this.#context.journal.note(
            'SESSION_KILLED',
            `Killed the sessions of a lost gateway on ${member.name}`,
          );
      }
    } finally {
      session.end();
    }
  }
}
