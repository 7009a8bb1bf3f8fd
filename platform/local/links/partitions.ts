import { MAX_COUNTS } from '../../../common/config/sections/counts.ts';
import { numbered, syncProxyName } from '../stack/layout.ts';
import { ownPortsOf } from './connections.ts';
import type { LinkHandle, Links, Traveller } from './links.ts';

/** How often to poll for new connections of partitioned processes, in milliseconds. */
const POLL_MS = 200;

/**
 * The first port of the TCP proxies that simulate network partitions when a stack is started with
 * `--links`.
 */
export const linkPortFrom = (basePort: number): number => basePort + 100;

/**
 * Simulates network partitions of single processes, by blocking the TCP proxies (links) that carry
 * their connections.
 */
export class Cuts {
  readonly #links: Links;
  readonly #pidOf: (part: string) => number | null;
  readonly #cutOff = new Set<string>();
  #timer: NodeJS.Timeout | undefined;

  /** @param pidOf returns the PID of a named process, or null while it is not running */
  constructor(links: Links, pidOf: (part: string) => number | null) {
    this.#links = links;
    this.#pidOf = pidOf;
  }

  /** Partitions a process, or reconnects it. */
  set(part: string, isCut: boolean): void {
    if (isCut) this.#cutOff.add(part);
    else this.#cutOff.delete(part);
    clearInterval(this.#timer);
    if (this.#cutOff.size > 0) this.#timer = setInterval(() => this.#cutMembers(), POLL_MS);
    this.#cutMembers();
    const isCutOff = (name: string): boolean => this.#cutOff.has(name);
    for (const { name } of numbered('web', MAX_COUNTS.local))
      apply(this.#links.between('nginx', name), isCutOff(name));
    for (const to of ['redis', 'sentinel']) {
      apply(this.#links.between('web-0', to), isCutOff('web-0'));
    }
  }

  /** Cuts partitioned members off from their clients and from their replication source. */
  #cutMembers(): void {
    const cutMembers = numbered('mysql').filter(({ name }) => this.#cutOff.has(name));
    const processes = cutMembers.flatMap(({ name }) => [name, syncProxyName(name)]);
    const ports = processes.flatMap((name) => {
      const pid = this.#pidOf(name);
      return pid === null ? [] : ownPortsOf(pid);
    });
    for (const { name } of numbered('mysql')) {
      const isCut = this.#cutOff.has(name);
      const clients: readonly Traveller[] = ['operator', 'web-0'];
      for (const from of clients) {
        apply(this.#links.between(from, name), isCut || this.#cutOff.has(from));
      }
      for (const link of this.#links.between('replicas', name)) {
        if (isCut) link.cut();
        else if (ports.length > 0) link.cut('both', ports);
        else link.mend();
      }
    }
  }
}

function apply(links: readonly LinkHandle[], isCut: boolean): void {
  for (const link of links) {
    if (isCut) link.cut();
    else link.mend();
  }
}
