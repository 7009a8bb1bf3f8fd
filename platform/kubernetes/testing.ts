import { once } from 'node:events';
import tls from 'node:tls';
import type { Forwards } from './access/forwards.ts';

/** The SHA-256 fingerprint of the certificate that a server in a pod presents to new clients. */
export async function servedCertificate(
  forwards: Forwards,
  { pod, port }: { readonly pod: string; readonly port: number },
): Promise<string> {
  const options = { signal: AbortSignal.timeout(20_000) };
  const socket = tls.connect({
    host: '127.0.0.1',
    port: await forwards.to({ metadata: { name: pod } }, port),
    rejectUnauthorized: false,
  });
  try {
    await once(socket, 'secureConnect', options);
    return socket.getPeerX509Certificate()?.fingerprint256 ?? '';
  } finally {
    socket.on('error', () => undefined).destroy();
  }
}
