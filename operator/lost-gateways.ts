import type { Context } from './act/context.ts';
import { servingPrimary } from './decide/roles.ts';
import { killSessionsOf, readLeases, sendsHeartbeats } from './mysql/gateway-leases.ts';
import { pollMember, type Access } from './mysql/poller.ts';
import type { AdminSession } from './mysql/session.ts';

const POLL_MS = 1000;
/**
 * How long the operator keeps trying to kill the MySQL sessions of a failed gateway. The kill can
 * be delayed while a member is unreachable, or while this operator is paused or on standby.
 */
const RETAIN_MS = 600_000;

interface Revocation {
  readonly at: number;
  /** The members on which the gateway's sessions have been killed. */
  readonly done: Set<string>;
}

/**
 * Kills the leftover MySQL sessions of a failed gateway, after the other gateways have revoked its
 * lease (`gateway/lease.ts`). Two kinds of session are left over: those on replicas, and those with
 * the SYSTEM_USER privilege.
 * Killing a SYSTEM_USER session requires the same privilege, which the gateways' account lacks. A
 * stored procedure cannot lend the privilege, because MySQL checks the caller instead of the
 * definer.
 */
export class LostGateways {
  readonly #context: Context;
  /** The revoked leases, keyed by the ID of the gateway process. */
  readonly #revoked = new Map<string, Revocation>();
  #leases: ReadonlySet<string> = new Set();

  constructor(context: Context) {
    this.#context = context;
  }

  /**
   * Polls every member until the signal is aborted. Poll errors are ignored, because the control
   * loop already reports failed members.
   */
  start(access: Access, signal: AbortSignal): void {
    for (const member of this.#context.platform.members) {
      const poll = (session: AdminSession): Promise<number> => this.#poll(member.name, session);
      void pollMember(access, member, { signal, poll, failed: () => undefined });
    }
  }

  async #poll(member: string, session: AdminSession): Promise<number> {
    const { locks, platform } = this.#context;
    if (this.#isPrimary(member)) await this.#findRevoked(member, session);
    if (locks.leads && !platform.paused()) await this.#killSessions(member, session);
    return POLL_MS;
  }

  #isPrimary(member: string): boolean {
    return servingPrimary(this.#context.watch.known())?.name === member;
  }

  /**
   * Finds the gateways whose leases were revoked because they stopped sending heartbeats. Only the
   * primary is queried. A replica might not have the revocation yet, because a failed gateway's
   * session can hold a lock that blocks replication.
   */
  async #findRevoked(member: string, session: AdminSession): Promise<void> {
    const now = this.#context.clock.now();
    const leases = await readLeases(session);
    if (!this.#isPrimary(member)) return;
    for (const [process, { at }] of this.#revoked)
      if (now - at > RETAIN_MS || (await sendsHeartbeats(session, process)))
        this.#revoked.delete(process);
    for (const process of this.#leases.difference(leases))
      if (!(await sendsHeartbeats(session, process)))
        this.#revoked.set(process, { at: now, done: new Set() });
    this.#leases = leases;
  }

  async #killSessions(member: string, session: AdminSession): Promise<void> {
    for (const [process, { done }] of this.#revoked) {
      if (done.has(member)) continue;
      if ((await killSessionsOf(session, process)) > 0)
        this.#context.journal.note(
          'SESSION_KILLED',
          `Killed the sessions of a lost gateway on ${member}`,
        );
      done.add(member);
    }
  }
}
