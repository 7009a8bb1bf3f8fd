import type { Stream, ReceiverError } from '../model.ts';

/** SOURCE_HEARTBEAT_PERIOD as the operator sets it, ms. */
const HEARTBEAT_MS = 500;

/**
 * Computes the time of the last heartbeat. Heartbeats stop when the source or the sync proxy
 * freezes, and in a partition.
 */
export function lastHeartbeat(
  { source, replica, proxy, down, connectedAt }: Stream,
  now: number,
): number {
  const stops = [
    source.process.pausedAt,
    proxy?.process.pausedAt,
    replica.system.network.cutSince(down.from, down.to),
  ];
  const until = Math.min(now, ...stops.filter((at) => at !== undefined));
  return connectedAt + Math.floor(Math.max(0, until - connectedAt) / HEARTBEAT_MS) * HEARTBEAT_MS;
}

/** Sends a packet from the source. `call` runs when it reaches the replica's mysqld. */
export function sendToReplica(
  { replica, down, proxy }: Pick<Stream, 'replica' | 'down' | 'proxy'>,
  call: () => void,
): void {
  const { network, timeline } = replica.system;
  if (proxy === undefined) network.send(down, call, replica.process);
  else network.send(down, () => timeline.after(0, call, replica.process, 'packet'), proxy.process);
}

const noBinlog = (why: string): ReceiverError => ({
  number: 13_114,
  text: `Got fatal error 1236: ${why}`,
});

export const PURGED = noBinlog('Cannot replicate because the source purged required binary logs');

export const MORE_GTIDS = noBinlog(
  "the replica has more GTIDs than the source has, using the source's SERVER_UUID",
);
