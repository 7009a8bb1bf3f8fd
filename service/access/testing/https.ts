import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { type ClientHttp2Session, connect } from 'node:http2';
import { Agent, request } from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TLSSocket } from 'node:tls';
import {
  type Certified,
  makeAuthority,
  makeCertificate,
} from '../../../common/security/certificate.ts';

const AUTHORITY = await makeAuthority();
const TRUST = { ca: AUTHORITY.certificate, servername: 'localhost' };

/** A certificate for localhost that these clients trust. */
export const issue = async (days = 30): Promise<Certified> =>
  await makeCertificate(AUTHORITY, { names: ['localhost'], days });

export const serialOf = ({ certificate }: Certified): string =>
  new X509Certificate(certificate).serialNumber;

type Headers = Readonly<Record<string, string>>;

export interface Reply {
  readonly status: number;
  readonly headers: Readonly<Record<string, unknown>>;
  /** The serial number of the certificate that the server presented. */
  readonly serial: string;
}

const BODY = '{"address":"1 Secure Street"}';
const serialAt = (socket: unknown): string =>
  (socket as TLSSocket).getPeerCertificate().serialNumber;

/** Sends one HTTP/1.1 request. Without an agent, it performs a full TLS handshake. */
export const overHttp1 = (
  url: string,
  method = 'GET',
  headers: Headers = {},
  agent: Agent | false = false,
): Promise<Reply> =>
  new Promise((resolve, reject) => {
    request(`${url}/api/property`, { ...TRUST, method, headers, agent }, (response) => {
      const reply = {
        status: response.statusCode ?? 0,
        headers: response.headers,
        serial: serialAt(response.socket),
      };
      response
        .resume()
        .on('error', reject)
        .on('end', () => resolve(reply));
    })
      .on('error', reject)
      .end(method === 'POST' ? BODY : undefined);
  });

export async function openHttp2(url: string): Promise<ClientHttp2Session> {
  const session = connect(url, TRUST);
  await once(session, 'connect');
  // Ignore session errors here, because each request on the session reports them.
  return session.on('error', () => {});
}

export async function overHttp2(
  session: ClientHttp2Session,
  method = 'GET',
  headers: Headers = {},
): Promise<Reply> {
  const stream = session.request({ ':method': method, ':path': '/api/property', ...headers });
  if (method === 'POST') stream.end(BODY);
  const [received] = (await once(stream, 'response', { signal: AbortSignal.timeout(20_000) })) as [
    Reply['headers'],
  ];
  await once(stream.resume(), 'close');
  return {
    status: Number(received[':status']),
    headers: received,
    serial: serialAt(session.socket),
  };
}

/**
 * Sends reads and writes without retries: on new connections, on keep-alive connections and over
 * HTTP/2.
 * @returns a function that stops the load
 */
export async function startHttpsLoad(
  urls: readonly string[],
  headers: Headers = {},
  pauseMs = 20,
): Promise<() => Promise<{ requests: number; failures: readonly string[] }>> {
  const agent = new Agent({ keepAlive: true });
  const sessions = await Promise.all(urls.map(openHttp2));
  const clients: readonly ((method: string) => Promise<Reply>)[] = [
    ...urls.map((url) => (method: string) => overHttp1(url, method, headers)),
    ...urls.map((url) => (method: string) => overHttp1(url, method, headers, agent)),
    ...sessions.map((session) => (method: string) => overHttp2(session, method, headers)),
  ];
  const over = new AbortController();
  const failures: string[] = [];
  let requests = 0;
  const loops = clients.map(async (send) => {
    for (let turn = 0; !over.signal.aborted; turn += 1) {
      const outcome = await send(turn % 4 === 0 ? 'POST' : 'GET').then(
        ({ status }) => `${status}`,
        String,
      );
      if (!['200', '201'].includes(outcome)) failures.push(outcome);
      requests += 1;
      await sleep(pauseMs);
    }
  });
  return async () => {
    over.abort();
    await Promise.all(loops);
    agent.destroy();
    for (const session of sessions) session.destroy();
    return { requests, failures };
  };
}
