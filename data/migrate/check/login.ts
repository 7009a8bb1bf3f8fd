import { Refused, Rejected, Unavailable } from '../errors.ts';
import type { Server } from '../server.ts';
import { MigrationSession } from '../session.ts';
import { found, warning } from './finding.ts';
import type { Inspection } from './subject.ts';

function remedyFor(error: Rejected | Unavailable): string {
  if (error instanceof Rejected)
    return 'Check the user name and the password, and that the account may connect from this address.';
  if (error.message.includes('secure connection'))
    return 'No password was sent. Enable TLS on the source, or omit --ca-file.';
  if (/certificate|TLS|SSL/.test(error.message))
    return "No password was sent. Use the CA that signed the source's certificate, and a host name or address that is in it.";
  return 'Check the host, the firewall, and that MySQL serves its classic protocol on that port.';
}

/**
 * Connects to the source.
 * @throws Refused with troubleshooting advice if the login fails
 */
export async function logIn(source: Server, signal: AbortSignal): Promise<MigrationSession> {
  try {
    return await MigrationSession.open(source, signal);
  } catch (cause) {
    signal.throwIfAborted();
    if (!(cause instanceof Rejected || cause instanceof Unavailable)) throw cause;
    const { host, port, user } = (await source.access())?.login ?? {};
    // Replace "source" with "server" in the message, because this function also logs in to the
    // source's replicas.
    const reason = cause.message.replace(/^The source/, 'The server').replace(/[.: ]*$/, '.');
    throw new Refused(
      `Cannot log in to ${host}:${port} as ${user}. ${reason}\n${remedyFor(cause)}`,
      { cause },
    );
  }
}

export const encryption: Inspection = async ({ source }) => {
  if (!(await source.server.access())?.isTlsOptional) return [];
  const [status] = await source.query("SHOW SESSION STATUS LIKE 'Ssl_cipher'");
  return found(
    status?.['Value']
      ? warning(
          "The source's certificate is not verified, so an attacker on the network could obtain the password and the data.",
          "Add --ca-file with its CA certificate, which by default is ca.pem in the source's data directory.",
        )
      : warning(
          'The source offers no TLS, so the data is sent unencrypted.',
          'Enable TLS there, or use a trusted network.',
        ),
  );
};
