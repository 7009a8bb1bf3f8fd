import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { programPath } from '../../../common/paths.ts';
import { MAX_COUNTS } from '../../../config/sections/counts.ts';
import { numbered, portsFrom } from '../stack/layout.ts';
import { webToMysql } from './addresses.ts';
import type { Link } from './link.ts';

/** The clients that use links. All replicas share their links, and so do all nginx. */
export type Traveller = 'replicas' | 'operator' | 'web-0' | 'nginx';

/** Where a link listens and where it leads. */
interface Way {
  readonly from: Traveller;
  readonly to: string;
  readonly port: number;
  readonly targetPort: number;
}

/** Every link of a stack, also for the processes that scaling may add. */
function waysOf(linkBase: number, basePort: number): readonly Way[] {
  const here = portsFrom(linkBase);
  const there = portsFrom(basePort);
  const to = (from: Traveller, kind: 'redis' | 'sentinel' | 'web'): readonly Way[] =>
    numbered(kind, MAX_COUNTS.local).map(({ name, index }) => ({
      from,
      to: name,
      port: here[kind](index),
      targetPort: there[kind](index),
    }));
  const toMember = (name: string, index: number): readonly Way[] => [
    { from: 'replicas', to: name, port: here.mysql(index), targetPort: there.mysql(index) },
    {
      from: 'operator',
      to: name,
      port: here.mysqlAdmin(index),
      targetPort: there.mysqlAdmin(index),
    },
    { from: 'web-0', to: name, port: webToMysql(linkBase, index), targetPort: there.mysql(index) },
  ];
  return [
    ...numbered('mysql').flatMap(({ name, index }) => toMember(name, index)),
    ...to('web-0', 'redis'),
    ...to('web-0', 'sentinel'),
    ...to('nginx', 'web'),
  ];
}

/** A link, for drills. Its methods take effect within some milliseconds. */
export type LinkHandle = Pick<Link, 'connections' | 'cut' | 'mend' | 'expose'>;

/** For the thread of the links: calls a method of the link with this number, or closes all. */
export type Order =
  | 'close'
  | {
      readonly link: number;
      readonly method: 'cut' | 'mend' | 'expose';
      readonly args: readonly unknown[];
    };

/** What the thread of the links is started with. */
export interface LinksData {
  readonly ways: readonly Pick<Way, 'port' | 'targetPort'>[];
  /** Shared memory: how many connections go through each link. */
  readonly connections: Int32Array;
}

/**
 * The links of a stack. They run in a thread of their own: a drill that reads a long history would
 * hold them up.
 */
export class Links {
  readonly #ways: readonly Way[];
  readonly #connections: Int32Array;
  readonly #thread: Worker;

  private constructor(ways: readonly Way[]) {
    this.#ways = ways;
    const bytes = ways.length * Int32Array.BYTES_PER_ELEMENT;
    this.#connections = new Int32Array(new SharedArrayBuffer(bytes));
    const ports = ways.map(({ port, targetPort }) => ({ port, targetPort }));
    const workerData: LinksData = { ways: ports, connections: this.#connections };
    this.#thread = new Worker(programPath('platform/local/links/thread.ts'), { workerData });
  }

  /**
   * Opens all links. The servers need not run yet.
   * @param linkBase base port of the links
   * @param basePort base port of the stack
   * @throws Error when a port is taken
   */
  static async open(linkBase: number, basePort: number): Promise<Links> {
    const links = new Links(waysOf(linkBase, basePort));
    await once(links.#thread, 'message');
    return links;
  }

  /**
   * The links between a client and some servers.
   * @param to a server's name, or a kind of server, such as `mysql-0` or `redis`
   */
  between(from: Traveller, to: string): readonly LinkHandle[] {
    return this.#ways.flatMap((way, link) =>
      way.from === from && (way.to === to || way.to.startsWith(`${to}-`))
        ? [this.#handle(link)]
        : [],
    );
  }

  /** Closes all links. */
  async close(): Promise<void> {
    if (this.#thread.threadId === -1) return;
    const ended = once(this.#thread, 'exit');
    this.#order('close');
    await ended;
  }

  #handle(link: number): LinkHandle {
    const connections = this.#connections;
    const order =
      (method: 'cut' | 'mend' | 'expose') =>
      (...args: readonly unknown[]): void =>
        this.#order({ link, method, args });
    return {
      get connections() {
        return Atomics.load(connections, link);
      },
      cut: order('cut'),
      mend: order('mend'),
      expose: order('expose'),
    };
  }

  #order(order: Order): void {
    this.#thread.postMessage(order, []);
  }
}
