import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type { Endpoint } from '../../common/mysql/members.ts';
import { moveToCgroup, removeCgroup } from '../stack/cgroups.ts';
import type { Direction } from './fault-parts.ts';

/** A restarted process is found sooner than it can open a connection. */
const FOLLOW_MS = 25;
/** Keeps the class IDs and connection marks apart from the small numbers that other programs use. */
const FIRST_ID = 0x48_00_00_01;

/** The processes that a {@link Network} can separate. */
export interface Hosts {
  /** The IPv4 addresses on which each process accepts connections, by its name. */
  readonly listeners: ReadonlyMap<string, readonly Endpoint[]>;
  readonly running: () => readonly { readonly name: string; readonly pid: number }[];
}

const run = (program: string, ...args: readonly string[]): void =>
  void execFileSync(program, args, { stdio: 'pipe' });

/**
 * Silently drops packets between processes that share the loopback interface. A connection's server
 * is known by its address. Its client is known by a `net_cls` cgroup, whose ID becomes the
 * connection's mark. Connections to other addresses, or from other processes, are never affected.
 */
export class Network implements Disposable {
  readonly #hosts: Hosts;
  readonly #names: readonly string[];
  readonly #table: string;
  readonly #resources: DisposableStack;
  #cuts = 0;

  /** Returns a missing prerequisite for cuts on this machine, if any. */
  static missingPrerequisite(): string | undefined {
    if (process.platform !== 'linux' || process.getuid?.() !== 0) return 'root on Linux';
    try {
      const listeners = new Map([['trial', [{ host: '127.0.0.1', port: 0 }]]]);
      using _trial = new Network({ listeners, running: () => [] });
      return undefined;
    } catch {
      return 'nft with connection tracking, and permission to mount the net_cls cgroup';
    }
  }

  constructor(hosts: Hosts) {
    this.#hosts = hosts;
    this.#names = [...hosts.listeners.keys()];
    using resources = new DisposableStack();
    const root = resources.adopt(mkdtempSync(join(tmpdir(), 'holdfast_chaos_')), rmdirSync);
    this.#table = `ip ${basename(root)}`;
    run('mount', '-t', 'cgroup', '-o', 'net_cls', 'net_cls', root);
    resources.defer(() => run('umount', root));
    const groupOf = (name: string): string => join(root, `${basename(root)}_${name}`);
    for (const name of this.#names) {
      mkdirSync(groupOf(name));
      resources.defer(() => removeCgroup(groupOf(name), root));
      writeFileSync(join(groupOf(name), 'net_cls.classid'), this.#ids([name]));
    }
    const toAny = `ip daddr . tcp dport { ${this.#addresses(this.#names)} }`;
    const marks = this.#names
      .map((name) => this.#ids([name]))
      .map((id) => `meta cgroup ${id} ${toAny} ct mark set ${id}`);
    this.#addChain('clients', 'output', marks);
    resources.defer(() => run('nft', `delete table ${this.#table}`));
    resources.use(this.#follow(groupOf));
    this.#resources = resources.move();
  }

  /** Cuts some processes off from all the others, even across restarts, until the result is disposed. */
  cut(inside: readonly string[], direction: Direction): Disposable {
    const outside = this.#names.filter((name) => !inside.includes(name));
    const drop = (from: readonly string[], to: readonly string[]): readonly string[] => [
      `ct mark { ${this.#ids(from)} } ip daddr . tcp dport { ${this.#addresses(to)} } drop`,
      `ct mark { ${this.#ids(to)} } ip saddr . tcp sport { ${this.#addresses(from)} } drop`,
    ];
    this.#cuts += 1;
    const chain = `cut${this.#cuts}`;
    // Drop packets on arrival. In the output hook, the sender's TCP would be told of the loss.
    this.#addChain(chain, 'input', [
      ...(direction === 'inbound' ? [] : drop(inside, outside)),
      ...(direction === 'outbound' ? [] : drop(outside, inside)),
    ]);
    const which = `chain ${this.#table} ${chain}`;
    return { [Symbol.dispose]: () => run('nft', `flush ${which}; delete ${which}`) };
  }

  [Symbol.dispose](): void {
    this.#resources.dispose();
  }

  /** Keeps each process in its cgroup. A move also applies to the sockets that are already open. */
  #follow(groupOf: (name: string) => string): Disposable {
    const moved = new Map<string, number>();
    const moveNew = (): void => {
      for (const { name, pid } of this.#hosts.running()) {
        if (!this.#names.includes(name) || moved.get(name) === pid) continue;
        moveToCgroup(pid, groupOf(name));
        moved.set(name, pid);
      }
    };
    moveNew();
    return setInterval(moveNew, FOLLOW_MS);
  }

  #addChain(name: string, hook: 'input' | 'output', rules: readonly string[]): void {
    const body = `type filter hook ${hook} priority 0; ${rules.join('; ')};`;
    run('nft', `table ${this.#table} { chain ${name} { ${body} }; }`);
  }

  #ids(names: readonly string[]): string {
    return names.map((name) => FIRST_ID + this.#names.indexOf(name)).join();
  }

  #addresses(names: readonly string[]): string {
    return names
      .flatMap((name) => this.#hosts.listeners.get(name) ?? [])
      .map(({ host, port }) => `${host} . ${port}`)
      .join();
  }
}
