import { isSameLineage } from '../../../common/mysql/lineage.ts';
import { quorum } from '../../../common/mysql/members.ts';
import { FIRST_SITE } from '../../../common/mysql/sites.ts';
import { USERS } from '../../../common/names.ts';
import { promoteSite, rejoinSite, switchSites } from '../../../operator/site/commands.ts';
import { Faults } from '../environment/faults.ts';
import { HOST, N } from '../environment/network.ts';
import { SimulatedOperator } from '../environment/operators.ts';
import { newSystem, type Tell } from '../environment/simulated-system.ts';
import { newProcess, Timeline } from '../environment/timeline.ts';
import type { SimulatedSystem } from '../model.ts';
import { simulatedSessions } from '../mysql/session.ts';
import type { Fault, Schedule } from '../schedule.ts';
import { Violation, type Rule } from '../violation.ts';
import { checksWith, Ledger, siteName } from './checks.ts';
import { isStandbyMember, SimulatedLink } from './link.ts';

const GATEWAY = { host: 'peer.test', port: 3306 };
const FIRST = { id: FIRST_SITE, peer: { ...GATEWAY, id: 'second' } };
const SECOND = { id: 'second', peer: { ...GATEWAY, id: FIRST_SITE } };
/** The sites must converge within this time, which includes the longest backoff of a repair. */
const CONVERGE_MS = 200_000;
/** How long after its start time a fault's trigger stays armed. */
const ARMED_MS = 3000;
const POLL_MS = 100;
const WRITE_MS = 1000;
/** The interval at which the administrator reads the status, and runs what it suggests. */
const ADMINISTRATOR_MS = 3000;
const RETAINED_MS = 5000;
const SLOW_LINK_MS = [50, 3000] as const;

interface Site {
  readonly system: SimulatedSystem;
  readonly operators: readonly SimulatedOperator[];
}

const activeOf = ({ operators }: Site): SimulatedOperator | undefined =>
  operators.find(({ context }) => context?.locks.leads);

const isWritable = ({ system }: Site): boolean =>
  system.members.some(({ mysqld }) => mysqld?.isOpen === true);

/** A simulation run with a standby site. */
export class TwoSites {
  readonly #schedule: Schedule;
  readonly #timeline = new Timeline();
  readonly #ledger = new Ledger();
  readonly #sites: readonly [Site, Site];
  readonly #links: SimulatedLink[] = [];
  readonly #clients = newProcess('clients');
  #faults: readonly Faults[] = [];
  /** The site whose switch command has not succeeded. */
  #switching: Site | undefined;
  #writes = 0;

  constructor(schedule: Schedule, tell: Tell | undefined) {
    this.#schedule = schedule;
    this.#sites = [this.#newSite(0, tell), this.#newSite(1, tell)];
    for (const site of this.#sites) {
      const { system, operators } = site;
      const record = site === this.#sites[0] ? { id: FIRST_SITE } : SECOND;
      const link = new SimulatedLink(record, system, this.#other(site).system);
      this.#links.push(link);
      system.link = link;
      this.#ledger.members.push(...system.members);
      for (const member of system.members) {
        member.rewinds = schedule.rewind !== 'unsupported';
        member.startSoon();
      }
      for (const operator of operators)
        this.#timeline.after(system.random.between(0, 500), () => operator.start());
      this.#write(system);
    }
  }

  get system(): SimulatedSystem {
    return this.#sites[0].system;
  }

  #newSite(site: number, tell: Tell | undefined): Site {
    const system = newSystem({
      seed: this.#schedule.seed,
      site,
      timeline: this.#timeline,
      hasLease: this.#schedule.lease,
      initialized: false,
      ChecksOf: checksWith(this.#ledger),
      tell: tell && ((at, who, ...rest) => tell(at, `${siteName(system)}/${who}`, ...rest)),
      watchStatement: (member, session, sql) => {
        for (const faults of this.#faults) faults.statement(member, session.toPeer.to, sql);
      },
    });
    const length = this.#schedule.operators;
    return {
      system,
      operators: Array.from({ length }, (_, at) => new SimulatedOperator(system, at)),
    };
  }

  #other(site: Site): Site {
    return this.#sites[site === this.#sites[0] ? 1 : 0];
  }

  run(): { violation: undefined; refused: boolean; simulatedMs: number } {
    // `holdfast site invite` needs a primary.
    this.#until('writes resume', () => isWritable(this.#sites[0]));
    if (this.system.link !== undefined) this.system.link.site = FIRST;
    this.#converge('all members converge');
    this.#injectFaults();
    if (this.#hasLostQuorum())
      return { violation: undefined, refused: true, simulatedMs: this.#timeline.now };
    this.#converge('all members converge');
    const source = this.#switching;
    if (source !== undefined) {
      // The command may refuse until the operators have polled the converged members.
      this.#until(
        'a repeated switch finishes',
        () => this.#switching === undefined,
        () => this.#switch(source),
      );
      this.#converge('a repeated switch finishes');
      if (isWritable(source))
        throw new Violation('a repeated switch finishes', 'the old site still accepts writes');
    }
    return { violation: undefined, refused: false, simulatedMs: this.#timeline.now };
  }

  /** A disk that is lost during another member's re-seed leaves a site to an administrator. */
  #hasLostQuorum(): boolean {
    return this.#sites.some(
      (site) =>
        activeOf(site)?.loop?.decided?.kind === 'refuse' &&
        site.system.members.some(({ lostDiskAt }) => lostDiskAt > 0) &&
        site.system.members.filter(({ disk }) => isSameLineage(disk.promise?.user ?? '', disk.uuid))
          .length < quorum(N),
    );
  }

  #injectFaults(): void {
    const { now } = this.#timeline;
    const { faults } = this.#schedule;
    this.#faults = this.#sites.map((site, index) => {
      const own = faults
        .filter((fault) => (fault.site ?? 0) === index)
        .map((fault) => (fault.on === undefined ? fault : { ...fault, at: now + fault.at }));
      const schedule = { ...this.#schedule, faults: own };
      return new Faults(site.system, site.operators, schedule, (one) => this.#happen(one, site));
    });
    this.#runFor(ARMED_MS + Math.max(0, ...faults.map(({ at, forMs }) => at + forMs)));
    this.system.history?.note('fault', 'all faults have ended');
    for (const one of this.#faults) one.heal();
  }

  /** A command goes to the other site if only that one can run it. */
  #happen({ kind, forMs }: Fault, site: Site): void {
    const other = this.#other(site);
    if (kind === 'site-switch') this.#switch(isWritable(other) && !isWritable(site) ? other : site);
    else if (kind === 'site-promote') this.#promote(isWritable(site) ? other : site);
    else if (kind === 'site-rejoin') this.#rejoin();
    else if (kind === 'site-purge') this.#purge(site);
    else {
      const change = (isOn: boolean): void =>
        kind === 'link-cut' ? this.#cut(isOn) : this.#delay(isOn);
      change(true);
      this.#timeline.after(forMs, () => change(false));
    }
  }

  #purge({ system }: Site): void {
    if (!this.#sites.some(isWritable)) return;
    for (const member of system.members) member.purge(this.#timeline.now - RETAINED_MS);
  }

  #cut(isCut: boolean): void {
    for (const { system, operators } of this.#sites)
      for (const host of [
        ...operators.map((one) => one.host),
        ...system.members.map(({ index }) => index),
      ]) {
        system.network[isCut ? 'cut' : 'heal'](host, HOST.peer);
        system.network[isCut ? 'cut' : 'heal'](HOST.peer, host);
      }
  }

  #delay(isSlow: boolean): void {
    for (const link of this.#links)
      link.delayMs = isSlow ? this.system.random.spread(...SLOW_LINK_MS) : 0;
  }

  #switch(site: Site): void {
    this.#switching = site;
    activeOf(site)?.command(switchSites, () => {
      if (this.#switching === site) this.#switching = undefined;
    });
  }

  #promote(site: Site): void {
    this.#ledger.force(site.system);
    activeOf(site)?.command((context, loop) => promoteSite(context, loop, true));
  }

  /** Without a forced promotion, the sites must converge without this command. */
  #rejoin(): void {
    if (this.#ledger.forced.size === 0) return;
    for (const site of this.#sites) {
      const operator = activeOf(site);
      if (operator?.loop?.decided?.situation !== 'diverged') continue;
      this.#ledger.rejoined.add(site.system);
      operator?.command((context, loop) => rejoinSite(context, loop, true));
    }
  }

  /** Writes to every member that accepts it, so that a second primary would show. */
  #write(system: SimulatedSystem): void {
    const open = simulatedSessions(system, { process: this.#clients, host: HOST.clients });
    const login = { user: USERS.service, password: '' };
    for (const [index, member] of system.addresses.entries()) {
      if (system.members[index]?.mysqld?.isOpen !== true) continue;
      const key = `w${(this.#writes += 1)}`;
      open({ member, login, via: 'clients', deadlineMs: WRITE_MS })
        .then((session) => session.query('WRITE', WRITE_MS, [key]).finally(() => session.end()))
        .catch(() => undefined);
    }
    const pauseMs = this.#schedule.load.pauseMs * system.random.between(0.5, 1.5);
    this.#timeline.after(pauseMs, () => this.#write(system), this.#clients);
  }

  /** Waits until one site has acknowledged a new write, and the other follows it and has it. */
  #converge(rule: Rule): void {
    const before = this.#writes;
    const isWhole = (): boolean => {
      const [primary, ...more] = this.#ledger.members.filter(({ mysqld }) => mysqld?.isOpen);
      const write = primary?.disk.log.findLast((one) => one.kept && one.kind === 'write');
      if (primary === undefined || more.length > 0 || write === undefined) return false;
      return (
        Number(write.key?.slice(1)) > before &&
        this.#ledger.members.every(
          ({ mysqld, disk, system }) =>
            mysqld?.offline === false &&
            isStandbyMember(mysqld) === (system !== primary.system) &&
            disk.content.has(write) &&
            disk.content.values().every((one) => primary.disk.content.has(one)),
        ) &&
        this.#sites.every((site) => activeOf(site)?.loop?.decided?.situation === 'healthy')
      );
    };
    this.#until(rule, isWhole, () => this.#rejoin());
  }

  #until(rule: Rule, holds: () => boolean, administer?: () => void): void {
    for (let waitedMs = 0; !holds(); waitedMs += POLL_MS) {
      if (waitedMs > CONVERGE_MS) {
        const reasons = this.#sites.map((site) => activeOf(site)?.loop?.decided?.reason);
        throw new Violation(rule, `A: ${reasons.join('. B: ')}`);
      }
      if (waitedMs % ADMINISTRATOR_MS === 0) administer?.();
      this.#runFor(POLL_MS);
    }
  }

  #runFor(ms: number): void {
    const until = this.#timeline.now + ms;
    while (this.#timeline.step(until));
  }
}
