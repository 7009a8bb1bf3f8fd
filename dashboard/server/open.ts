import type { News, Order } from '../protocol.ts';
import { Audience } from './audience.ts';
import type { Platform } from './platform.ts';
import { Proof, type EdgeFault, type LoadData, type LoadReport } from './proof.ts';
import { serveDashboard } from './server.ts';
import { WatchedShards, type ShardSource } from './shards.ts';
import type { WatchedStack } from './stack.ts';

/** A dashboard that is served. */
export interface OpenDashboard {
  /** On loopback. */
  readonly port: number;
  /**
   * Ends its clients, and serves nobody any more.
   * @param signal gives up waiting until the last of their rows is deleted
   */
  readonly close: (signal: AbortSignal) => Promise<void>;
}

/**
 * Serves the dashboard of a stack.
 * @param port 0: any that is free
 * @param load what the dashboard's clients are told
 * @param platformFor where the stack runs; it calls the given function just before an nginx is broken
 * @param source finds the other shards
 */
export async function openDashboard(
  port: number,
  load: LoadData,
  platformFor: (edgeBroken: (fault: EdgeFault) => void) => Platform,
  source: ShardSource,
): Promise<OpenDashboard> {
  const listeners = new Set<(news: News) => void>();
  const tell = (news: News): void => {
    if (news.kind === 'virtual-ip') proof.followHolder(news.virtualIp?.holder ?? null);
    if (news.kind === 'parts') followEdge();
    for (const listen of listeners) listen(news);
  };
  let isWatched = false;
  let isLoaded = false;
  /** The test clients use the HTTP API, which a database-only stack does not have. */
  const followEdge = (): void => {
    const isWanted = isWatched && stack.hasEdge && load.urls.length > 0;
    if (isWanted === isLoaded) return;
    isLoaded = isWanted;
    if (isWanted) proof.begin();
    else proof.end();
  };
  const proof: Proof = new Proof(load, (said) => report(said, { tell, stack, proof }));
  const shards: WatchedShards = new WatchedShards(
    platformFor((fault) => proof.edgeBroken(fault)),
    { source, tell, opened: (shard, access) => proof.addShard(shard, access) },
  );
  const stack = shards.first;
  // While somebody looks, the stack is watched, and clients use it.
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
  const join = (listen: (news: News) => void) => {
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
  readonly tell: (news: News) => void;
  readonly stack: WatchedStack;
  readonly proof: Proof;
}

/** Passes on a report of the test clients. */
function report(said: LoadReport, { tell, stack, proof }: Receivers): void {
  switch (said.kind) {
    case 'traffic':
      return tell(said);
    case 'verdict':
      return tell({ kind: 'verdict', at: Date.now(), verdict: said.verdict });
    case 'refused':
      stack.say({ at: Date.now(), sign: 'cut', text: 'The test load was turned off', more: '' });
      return tell(proof.news());
    case 'wrong':
      return stack.say({ at: Date.now(), sign: 'dead', text: said.text, more: said.more });
    default:
      return said satisfies never;
  }
}
