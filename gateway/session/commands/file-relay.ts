import type { Wire } from '../../protocol/wire.ts';

/**
 * If the connection to the member is closed, a client that sends no file data for this long is
 * disconnected.
 */
const STALL_MS = 30_000;
const END_OF_FILE = Buffer.alloc(0);

/**
 * Yields the chunks of the file that a client uploads, until the empty payload that marks the end
 * of the file.
 */
async function* piecesOfFile(client: Wire): AsyncGenerator<Buffer> {
  for (let isEmpty = false; !isEmpty;) {
    isEmpty = true;
    for await (const piece of client.streamPayload()) {
      isEmpty = false;
      yield piece;
    }
  }
}

/**
 * Streams a client's file to the member that has requested it for `LOAD DATA LOCAL`. The
 * end-of-file packet is sent only if the client sent it. Without that packet, the member rolls the
 * statement back.
 *
 * If the member is lost, the rest of the file is read and discarded, because a client reads no
 * response until it has sent the whole file.
 * @param request the member's packet with the name of the file
 * @returns whether the member may have received the end of the file
 * @throws ConnectionLost or ProtocolError if the client's connection fails
 */
export async function relayFile(request: Buffer, client: Wire, backend: Wire): Promise<boolean> {
  const stall = setInterval(() => {
    if (backend.isClosed) client.destroy();
  }, STALL_MS);
  try {
    client.reply([request]);
    for await (const piece of piecesOfFile(client)) {
      stall.refresh();
      if (!backend.isClosed) backend.reply([piece]);
      await backend.drained();
    }
  } catch (error) {
    backend.destroy();
    throw error;
  } finally {
    clearInterval(stall);
  }
  if (backend.isClosed) return false;
  backend.reply([END_OF_FILE]);
  return true;
}
