import { setTimeout as sleep } from 'node:timers/promises';
import { OPERATOR_API } from '../../../common/deployment/operator-api.ts';
import { gatewayIndex } from '../../../common/mysql/sites.ts';
import { LOOPBACK } from '../../../common/names.ts';
import { reasonOf } from '../../../common/terminal/reports.ts';
import { readSite } from '../../../platform/local/stack/data-directory.ts';
import type { StackStatus } from '../../../platform/status/view.ts';
import type { Stage } from '../../scenario.ts';
import type { Copies } from '../../stack/members.ts';
import type { OwnStack } from '../../stack/temporary-stack.ts';
import { GATEWAYS, READER } from '../fault-parts.ts';
import type { Injectors } from '../inject.ts';
import { allProblemsOf, type Servers } from '../servers.ts';
import type { SiteLink } from './link.ts';

const RETRY_MS = 1000;

export interface Site extends Stage, Pick<Injectors, 'network' | 'diskFaults'> {
  readonly name: string;
  readonly own: OwnStack;
  /** The write port of its gateways. */
  readonly port: number;
}

export const gatewayAt = ({ name }: Site, gateway: string): string => `${name}/${gateway}`;

/** Two running sites, of which the first has a reader. */
export class Sites implements Servers {
  readonly all: readonly [Site, Site];
  readonly link: SiteLink;
  readonly gateways: Servers['gateways'];
  readonly dataDirs: Servers['dataDirs'];
  writable: Site;
  standby: Site;

  constructor(first: Site, second: Site, link: SiteLink) {
    this.all = [first, second];
    [this.writable, this.standby] = this.all;
    this.link = link;
    // The read ports are left out, because a standby's staleness has no bound that could be checked.
    this.gateways = this.all.flatMap((site) =>
      GATEWAYS.map((name, index) => ({
        name: gatewayAt(site, name),
        gateway: gatewayIndex(readSite(site.own.dataDir).id, index),
        host: LOOPBACK,
        port: site.port,
      })),
    );
    this.dataDirs = Object.fromEntries(this.all.map(({ name, own }) => [name, own.dataDir]));
  }

  /** Sends the command for a planned switch once. {@link finishSwitch} must follow. */
  beginSwitch(): Promise<void> {
    return this.writable.stack.order(OPERATOR_API.switchSite);
  }

  /**
   * Repeats the command until the other site accepts writes, as an administrator would.
   * @returns the reasons why it had to be repeated
   */
  async finishSwitch(timeoutMs: number): Promise<readonly string[]> {
    const { now, signal } = this.writable;
    const reasons: string[] = [];
    for (const deadline = now() + timeoutMs; ; await sleep(RETRY_MS, undefined, { signal })) {
      const reason = await this.beginSwitch().then(() => undefined, reasonOf);
      if (reason === undefined) break;
      if (now() > deadline)
        throw new Error(`The switch did not finish in ${timeoutMs} ms. ${reason}`);
      reasons.push(reason);
    }
    [this.writable, this.standby] = [this.standby, this.writable];
    return reasons;
  }

  async problems(): Promise<readonly string[]> {
    const ofSites = this.all.map(async (site) => {
      const status = await this.#statusOf(site);
      const role = site === this.writable ? 'active' : 'standby';
      const { role: found, lagSeconds = null } = status.operator?.site ?? {};
      return [
        ...allProblemsOf(status),
        ...(found === role ? [] : [`it is not the ${role} site`]),
        ...(lagSeconds !== null && lagSeconds <= 1
          ? []
          : [`the standby's lag is ${lagSeconds ?? 'unknown'}`]),
      ].map((text) => `${site.name}: ${text}`);
    });
    return (await Promise.all(ofSites)).flat();
  }

  async copies(): Promise<Copies> {
    const all = new Map<string, readonly [Site, string]>();
    for (const site of [this.writable, this.standby])
      for (const { name, kind } of (await this.#statusOf(site)).processes)
        if (kind === 'mysql' || name === READER) all.set(`${site.name}/${name}`, [site, name]);
    return {
      memberNames: [...all.keys()],
      sql: (copy) => {
        const [site, name] = all.get(copy) ?? [this.writable, copy];
        return site.stack.root(name);
      },
    };
  }

  /** Omits a reader that has started on a standby, and so waits until its site is writable. */
  async #statusOf(site: Site): Promise<StackStatus> {
    const status = await site.stack.status();
    if (site === this.writable) return status;
    const processes = status.processes.filter(({ problem }) => problem !== 'waits for a primary');
    return { ...status, processes };
  }
}
