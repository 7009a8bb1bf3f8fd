import type { CloseReason } from './monitoring/metrics.ts';

/** The connection has ended, or the member is shutting down. */
export class ConnectionLost extends Error {
  override name = 'ConnectionLost';
}

/** The session cannot continue transparently, so its connection is closed. The message says why. */
export class SessionEnded extends Error {
  override name = 'SessionEnded';
  readonly label: CloseReason;

  /** @param label the `reason` label in the metric of closed connections */
  constructor(message: string, label: CloseReason = 'other') {
    super(message);
    this.label = label;
  }
}

/** An error packet, from a member or for a client. */
export class ServerError extends Error {
  override name = 'ServerError';
  readonly errno: number;
  readonly packet: Buffer;

  constructor(packet: Buffer) {
    super(packet.toString('utf8', packet[3] === 0x23 ? 9 : 3));
    this.errno = packet.length < 3 ? 0 : packet.readUInt16LE(1);
    this.packet = packet;
  }
}
