/*
 * The dashboard shows a running stack in the browser, and lets the user inject faults into it.
 *
 * - `server/` polls the stack (`stack.ts`) through a platform adapter (`this-machine.ts`,
 *   `on-kubernetes.ts`), and serves events and commands over HTTP (`server.ts`). `proof.ts` runs
 *   the test clients of `proof/live/`. This file connects these modules.
 * - `protocol.ts` defines the events and commands.
 * - `world/` builds the view model from the events, and `browser/` draws it.
 */

import type { DashboardEvent, Order } from '../protocol.ts';
import { Audience } from './audience.ts';
import type { Platform } from './platform.ts';
import { Proof, type EdgeFault, type LoadData, type LoadReport } from './proof.ts';
import { serveDashboard } from './server.ts';
import { WatchedShards, type ShardSource } from './shards.ts';
import type { WatchedStack } from './stack.ts';

/** A running dashboard server. */
export interface OpenDashboard {
  /** The port on the loopback interface. */
  readonly port: number;
  /**
   * Stops the server and the test clients.
   * @param signal aborts the wait for the test clients' rows to be deleted
   */
  readonly close: (signal: AbortSignal) => Promise<void>;
}

/**
 * Serves the dashboard of a stack.
 * @param port 0 selects a free port
 * @param load the configuration of the test clients
 * @param platformFor creates the platform adapter, which calls `edgeBroken` just before it injects
 * a fault into an nginx
 * @param source discovers the other shards
 */
export async function openDashboard(
  port: number,
  load: LoadData,
  platformFor: (edgeBroken: (fault: EdgeFault) => void) => Platform,
  source: ShardSource,
): Promise<OpenDashboard> {
  const listeners = new Set<(news: DashboardEvent) => void>();
  const tell = (news: DashboardEvent): void => {
    if (news.kind === 'virtual-ip') proof.followHolder(news.virtualIp?.holder ?? null);
    if (news.kind === 'parts') followEdge();
    for (const listen of listeners) listen(news);
  };
  let isWatched = false;
  let isLoaded = false;
  /**
   * Starts or stops the test clients. They need the HTTP API, which a database-only stack lacks.
   */
  const followEdge = (): void => {
    const isWanted = isWatched && stack.hasEdge && load.urls.length > 0;
    if (isWanted === isLoaded) return;
    isLoaded = isWanted;
    if (isWanted) proof.begin();
    else proof.end();
  };
  const proof: Proof = new Proof(load, (message) => report(message, { tell, stack, proof }));
  const shards: WatchedShards = new WatchedShards(
    platformFor((fault) => proof.edgeBroken(fault)),
    { source, tell, opened: (shard, access) => proof.addShard(shard, access) },
  );
  const stack = shards.first;
  // Polling and the test load run only while the dashboard has viewers.
  const audience = new Audience(
    () => {
      shards.watch();
      isWatched = true;
      followEdge();
    },
    () => {
      shards.rest();
      isWatched = false;
      followEdge();
    },
  );
  const join = (listen: (news: DashboardEvent) => void) => {
    const leave = audience.join();
    listeners.add(listen);
    const news = [...shards.news(), proof.news()];
    return {
      news,
      leave: () => {
        listeners.delete(listen);
        leave();
      },
    };
  };
  const obey = async (order: Order): Promise<string | undefined> => {
    if (order.do !== 'load') return await shards.obey(order);
    proof.choose(order.load);
    tell(proof.news());
    return undefined;
  };
  const served = await serveDashboard(port, {
    join,
    obey,
    details: (part, shard) => shards.details(part, shard),
  });
  const close = async (signal: AbortSignal): Promise<void> => {
    isWatched = false;
    served.close();
    await proof.close(signal);
    shards.rest();
  };
  return { port: served.port, close };
}

interface Receivers {
  readonly tell: (news: DashboardEvent) => void;
  readonly stack: WatchedStack;
  readonly proof: Proof;
}

/** Forwards a report from the test clients to the event stream or the event log. */
function report(message: LoadReport, { tell, stack, proof }: Receivers): void {
  switch (message.kind) {
    case 'traffic':
      return tell(message);
    case 'verdict':
      return tell({ kind: 'verdict', at: Date.now(), verdict: message.verdict });
    case 'refused':
      stack.say({ at: Date.now(), sign: 'cut', text: 'The test load was turned off', more: '' });
      return tell(proof.news());
    case 'wrong':
      return stack.say({ at: Date.now(), sign: 'dead', text: message.text, more: message.more });
    default:
      return message satisfies never;
  }
}
