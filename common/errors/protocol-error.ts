/** The peer violated the protocol. The message never quotes the peer's data. */
export class ProtocolError extends Error {
  override name = 'ProtocolError';
}
