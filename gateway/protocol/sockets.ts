import { writeSync } from 'node:fs';
import type { Socket } from 'node:net';

/** Node.js does not document it. Without it, a socket is used as a stream. */
interface WithHandle {
  _handle?: { readonly fd?: number } | null;
}

/** As `socket.write`, but the stream gets only what the kernel does not accept at once. */
export function write(socket: Socket, bytes: Buffer): void {
  const written = writeAtOnce(socket, bytes);
  if (written < bytes.length) socket.write(written === 0 ? bytes : bytes.subarray(written));
}

function writeAtOnce(socket: Socket, bytes: Buffer): number {
  const isIdle = socket.writable && socket.writableLength === 0 && !socket.connecting;
  if (!isIdle || 'encrypted' in socket) return 0;
  const descriptor = (socket as WithHandle)['_handle']?.fd ?? -1;
  try {
    return descriptor < 0 ? 0 : writeSync(descriptor, bytes);
  } catch {
    // The stream waits for room, or fails too and closes the socket.
    return 0;
  }
}
