import { connect, type Socket } from 'node:net';
import type { Endpoint } from '../../mysql/members.ts';
import { Frames } from './frames.ts';
import type { SyncMonitor } from './monitor.ts';
import { RelayLog } from './relay-log.ts';

const BUFFER_BYTES = 256 * 1024;

/** Options for {@link forward}. */
export interface Forwarding {
  readonly source: Endpoint;
  /** The data directory of the replica's mysqld. */
  readonly directory: string;
  readonly monitor: SyncMonitor;
}

/**
 * Forwards one replication connection until either side closes it. The source's bytes pass at once.
 * The replica's bytes pass only after the relay log, as of their arrival, is durable. Whatever
 * arrives during a sync shares the next one. Only whole packets or TLS records are forwarded.
 * @throws Error if the relay log cannot be synced. The bytes that waited for it are dropped
 */
export async function forward(
  replica: Socket,
  { source, directory, monitor }: Forwarding,
): Promise<void> {
  replica.on('error', () => undefined);
  const upstream = connectTo(source, replica);
  const relayLog = new RelayLog(directory, monitor);
  replica.on('close', () => upstream.destroy());
  const frames = new Frames();
  let isSyncing = false;
  try {
    // Each iteration takes the bytes that have arrived since the previous one.
    for await (const received of replica as AsyncIterable<Buffer>) {
      const bytes = frames.complete(received);
      if (bytes.length === 0) continue;
      isSyncing = true;
      await relayLog.sync();
      const syncError = monitor.failures.current();
      if (syncError !== null) throw new Error(syncError);
      isSyncing = false;
      if (upstream.write(bytes) || upstream.destroyed) continue;
      await new Promise((resolve) => upstream.write('', resolve));
    }
  } catch (error) {
    // A broken connection is routine, and mysqld reports it.
    if (isSyncing) throw error;
  } finally {
    replica.destroy();
    relayLog.close();
  }
}

/** Connects to the source, and copies its bytes to the replica through one reusable buffer. */
function connectTo({ host, port }: Endpoint, replica: Socket): Socket {
  const buffer = Buffer.allocUnsafe(BUFFER_BYTES);
  const resumeIfSent = (): void => {
    if (replica.writableLength === 0) upstream.resume();
  };
  // Returning false pauses the source, so that the buffer is not overwritten before it is sent.
  const callback = (length: number): boolean => {
    replica.write(buffer.subarray(0, length), resumeIfSent);
    return replica.writableLength === 0;
  };
  const upstream = connect({ host, port, noDelay: true, onread: { buffer, callback } });
  upstream.on('error', () => undefined).on('close', () => replica.destroySoon());
  return upstream;
}
