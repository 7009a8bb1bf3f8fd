import { once } from 'node:events';
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { startS3 } from './s3.ts';
import { SEAWEEDFS_DIR, startSeaweedFs } from './seaweedfs.ts';

const ROUND_TRIP_MS = 30;
const KEYS = { first: 'first-secret', second: 'second-secret' } as const;

export const credentials = (key: keyof typeof KEYS): Record<string, string> => ({
  AWS_ACCESS_KEY_ID: key,
  AWS_SECRET_ACCESS_KEY: KEYS[key],
});

/** Returns true if it has handled the request. */
type Fault = (incoming: IncomingMessage, response: ServerResponse) => boolean | Promise<boolean>;

/** Responds with an S3 error. */
export const refuse = (
  response: ServerResponse,
  status = 403,
  code = 'AccessDenied',
  text = 'Access Denied.',
): boolean =>
  Boolean(
    response
      .writeHead(status, { 'content-type': 'application/xml' })
      .end(`<Error><Code>${code}</Code><Message>${text}</Message></Error>`),
  );

export interface ObjectStore {
  /** The location of a repository in it. */
  readonly location: string;
  /** The method and URL of each request so far. */
  readonly requests: string[];
  fault: Fault;
  /** Responses with more bytes than this are cut off. */
  cutsAbove: number;
  readonly stop: () => void;
}

async function startServer(): ReturnType<typeof startSeaweedFs> {
  if (SEAWEEDFS_DIR !== undefined) return await startSeaweedFs(KEYS);
  const { port, server } = await startS3();
  return { port, stop: () => server.close().closeAllConnections() };
}

/**
 * Starts SeaweedFS, or without SEAWEEDFS_DIR the server of s3.ts, behind a proxy that adds the
 * latency of a remote store and injects faults.
 */
export async function startObjectStore(): Promise<ObjectStore> {
  const { port, stop } = await startServer();
  const forward = async (incoming: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { method, url: path, headers } = incoming;
    store.requests.push(`${method} ${path}`);
    await sleep(ROUND_TRIP_MS);
    if (await store.fault(incoming, response)) return;
    const upstream = request({ host: '127.0.0.1', port, method, path, headers }, (result) => {
      response.writeHead(result.statusCode ?? 500, result.headers);
      if (Number(result.headers['content-length']) > store.cutsAbove)
        result.once('data', (part: Buffer) =>
          response.write(part.subarray(0, 100), () => response.destroy()),
        );
      else result.pipe(response);
    });
    incoming.pipe(upstream.on('error', () => response.destroy()));
  };
  const proxy = createServer((incoming, response) => void forward(incoming, response));
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const store: ObjectStore = {
    location: `s3:http://127.0.0.1:${(proxy.address() as AddressInfo).port}/bucket/backups`,
    requests: [],
    fault: () => false,
    cutsAbove: Infinity,
    stop: () => {
      proxy.close().closeAllConnections();
      stop();
    },
  };
  return store;
}
