import { ProtocolError } from '../../common/errors/protocol-error.ts';
import { COM, HEADER, MAX_PAYLOAD } from '../protocol/constants.ts';
import type { Wire } from '../protocol/wire.ts';

/** The clone plugin numbers its commands from COM_INIT to COM_EXIT. */
const CLONE = { init: 1, reinit: 3, exit: 6 } as const;
/** The first bytes of the packets that end a response. 99 and 100 are the clone plugin's. */
const LAST = new Set<number | undefined>([HEADER.ok, 99, 100, HEADER.error]);

/**
 * Whether a command is harmless even if the donor has left the clone protocol, which it can do at
 * any time. COM_REINIT has the number of COM_QUERY, so it must begin with a protocol version, whose
 * bytes cannot begin an SQL statement.
 */
function isAllowed([type = 0, minor = 0, major]: Buffer): boolean {
  if (type === CLONE.reinit) return major === 1 && minor < 0x20;
  return (type >= CLONE.init && type <= CLONE.exit) || type === COM.resetConnection;
}

/** @returns the last packet */
async function relayResponse(donor: Wire, client: Wire): Promise<Buffer> {
  for (let isContinued = false; ;) {
    const packet = await donor.read();
    client.startSequence(donor.sequence);
    client.reply([packet]);
    await client.drained();
    if (!isContinued && LAST.has(packet[0])) return packet;
    isContinued = packet.length === MAX_PAYLOAD;
  }
}

/**
 * Sends COM_CLONE, and relays the clone protocol until either side disconnects. Resolves only if
 * the donor refuses, after which the connection must be closed.
 * @throws ConnectionLost, or ProtocolError if the client sends any other command
 */
export async function relayClone(donor: Wire, client: Wire): Promise<void> {
  client.onClose = () => donor.destroy();
  donor.onClose = () => void (donor.hasUnread || client.end());
  try {
    donor.send([Buffer.of(COM.clone)]);
    if ((await relayResponse(donor, client))[0] !== HEADER.ok) return;
    for (;;) {
      const command = await client.read(MAX_PAYLOAD - 1);
      if (!isAllowed(command)) throw new ProtocolError('it sent another command during a CLONE');
      donor.send([command]);
      await relayResponse(donor, client);
    }
  } finally {
    donor.destroy();
  }
}
