import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { MAX_COUNTS } from '../../../common/config/sections/counts.ts';
import { programPath } from '../../../common/paths.ts';
import { numbered, portsFrom } from '../stack/layout.ts';
import { webToMysql } from './addresses.ts';
import type { Link } from './link.ts';

/**
 * The clients that connect through links, the TCP proxies that simulate network faults. All
 * replicas share one set of links, and so do all nginx processes.
 */
export type Traveller = 'replicas' | 'operator' | 'web-0' | 'nginx';

/**
 * The route of a link: its client, its server, and the ports that it listens on and forwards to.
 */
interface Route {
  readonly from: Traveller;
  readonly to: string;
  readonly port: number;
  readonly targetPort: number;
}

/**
 * The routes of all TCP proxies of a stack, including those for processes that scaling may add
 * later.
 */
function routesOf(linkBase: number, basePort: number): readonly Route[] {
  const here = portsFrom(linkBase);
  const there = portsFrom(basePort);
  const to = (from: Traveller, kind: 'redis' | 'sentinel' | 'web'): readonly Route[] =>
    numbered(kind, MAX_COUNTS.local).map(({ name, index }) => ({
      from,
      to: name,
      port: here[kind](index),
      targetPort: there[kind](index),
    }));
  const toMember = (name: string, index: number): readonly Route[] => [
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

/**
 * A handle with which drills control a TCP proxy in the worker thread. Calls take effect within a
 * few milliseconds.
 */
export type LinkHandle = Pick<Link, 'connections' | 'cut' | 'mend' | 'expose'>;

/**
 * A command for the worker thread: call a method of the link (TCP proxy) with the given index, or
 * close all links.
 */
export type LinkCommand =
  | 'close'
  | {
      readonly link: number;
      readonly method: 'cut' | 'mend' | 'expose';
      readonly args: readonly unknown[];
    };

/** The `workerData` of the links' worker thread. */
export interface LinksData {
  readonly ways: readonly Pick<Route, 'port' | 'targetPort'>[];
  /** The number of connections through each link (TCP proxy), in memory that both threads share. */
  readonly connections: Int32Array;
}

/**
 * The links of a stack: TCP proxies that simulate network faults. They run in a worker thread, so
 * that CPU-heavy work in a drill does not stall the proxied traffic.
 */
export class Links {
  readonly #ways: readonly Route[];
  readonly #connections: Int32Array;
  readonly #thread: Worker;

  private constructor(ways: readonly Route[]) {
    this.#ways = ways;
    const bytes = ways.length * Int32Array.BYTES_PER_ELEMENT;
    this.#connections = new Int32Array(new SharedArrayBuffer(bytes));
    const ports = ways.map(({ port, targetPort }) => ({ port, targetPort }));
    const workerData: LinksData = { ways: ports, connections: this.#connections };
    this.#thread = new Worker(programPath('platform/local/links/thread.ts'), { workerData });
  }

  /**
   * Opens all links (TCP proxies). The servers behind them need not be running yet.
   * @param linkBase base port of the links
   * @param basePort base port of the stack
   * @throws Error when a port is taken
   */
  static async open(linkBase: number, basePort: number): Promise<Links> {
    const links = new Links(routesOf(linkBase, basePort));
    await once(links.#thread, 'message');
    return links;
  }

  /**
   * The links between a client and some servers.
   * @param to a server's name, or a kind of server, such as `mysql-0` or `redis`
   */
  between(from: Traveller, to: string): readonly LinkHandle[] {
    return this.#ways.flatMap((route, link) =>
      route.from === from && (route.to === to || route.to.startsWith(`${to}-`))
        ? [this.#handle(link)]
        : [],
    );
  }

  /** Closes all links. */
  async close(): Promise<void> {
    if (this.#thread.threadId === -1) return;
    const ended = once(this.#thread, 'exit');
    this.#send('close');
    await ended;
  }

  #handle(link: number): LinkHandle {
    const connections = this.#connections;
    const order =
      (method: 'cut' | 'mend' | 'expose') =>
      (...args: readonly unknown[]): void =>
        this.#send({ link, method, args });
    return {
      get connections() {
        return Atomics.load(connections, link);
      },
      cut: order('cut'),
      mend: order('mend'),
      expose: order('expose'),
    };
  }

  #send(command: LinkCommand): void {
    this.#thread.postMessage(command, []);
  }
}
