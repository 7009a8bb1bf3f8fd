import { createHash } from 'node:crypto';
import { once } from 'node:events';
import {
  type IncomingMessage,
  type OutgoingHttpHeaders,
  type Server,
  createServer,
} from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';

interface S3Response {
  readonly status: number;
  readonly headers?: OutgoingHttpHeaders;
  readonly body?: Buffer | string;
}

/**
 * Starts an in-memory S3 server that implements the subset that restic uses. It accepts any
 * credentials and any bucket name.
 * @param port 0 selects a free port
 */
export async function startS3(
  port = 0,
  host = '127.0.0.1',
): Promise<{ readonly port: number; readonly server: Server }> {
  const objects = new Map<string, Buffer>();
  const server = createServer((request, response) => {
    responseTo(objects, request)
      .then(({ status, headers, body }) => response.writeHead(status, headers).end(body))
      // An interrupted upload must not end this process: all objects would be lost with it.
      .catch(() => response.destroy());
  });
  await once(server.listen(port, host), 'listening');
  return { port: (server.address() as AddressInfo).port, server };
}

async function responseTo(
  objects: Map<string, Buffer>,
  request: IncomingMessage,
): Promise<S3Response> {
  const { pathname, searchParams: query } = new URL(request.url ?? '/', 'http://localhost');
  const sent = bodyOf(request, await buffer(request));
  const name = decodeURIComponent(pathname);
  const [, bucket, key = ''] = name.split('/', 3);
  if (key === '') {
    return xml(
      query.has('location')
        ? '<LocationConstraint></LocationConstraint>'
        : `<ListBucketResult>${listed(objects, `/${bucket}/`, query)}</ListBucketResult>`,
    );
  }
  if (request.method === 'PUT') {
    objects.set(name, sent);
    return { status: 200, headers: { etag: `"${createHash('md5').update(sent).digest('hex')}"` } };
  }
  if (request.method === 'DELETE') return { status: objects.delete(name) ? 204 : 404 };
  return partOf(objects.get(name), request);
}

/**
 * Lists the keys with the requested prefix. It ignores `delimiter`, because restic has no nested
 * keys under the prefixes that it lists non-recursively.
 */
function listed(
  objects: ReadonlyMap<string, Buffer>,
  bucket: string,
  query: URLSearchParams,
): string {
  const prefix = bucket + (query.get('prefix') ?? '');
  const found = [...objects].filter(([name]) => name.startsWith(prefix));
  return `<IsTruncated>false</IsTruncated>${found
    .map(
      ([name, { length }]) =>
        `<Contents><Key>${name.slice(bucket.length)}</Key><Size>${length}</Size><ETag>"0"</ETag>` +
        `<LastModified>${new Date().toISOString()}</LastModified></Contents>`,
    )
    .join('')}`;
}

/** Decodes an `aws-chunked` body, in which a line with a hexadecimal length precedes each chunk. */
function bodyOf({ headers }: IncomingMessage, sent: Buffer): Buffer {
  const isSigned = String(headers['x-amz-content-sha256']).startsWith('STREAMING');
  if (!isSigned && headers['content-encoding'] !== 'aws-chunked') return sent;
  const parts: Buffer[] = [];
  for (let at = 0; ;) {
    const end = sent.indexOf('\r\n', at);
    const size = Number.parseInt(sent.toString('latin1', at, end), 16);
    if (!(size > 0)) return Buffer.concat(parts);
    parts.push(sent.subarray(end + 2, end + 2 + size));
    at = end + 2 + size + 2;
  }
}

/** Responds with the whole object, or with the requested byte range. */
function partOf(object: Buffer | undefined, { method, headers }: IncomingMessage): S3Response {
  if (object === undefined) return xml('<Error><Code>NoSuchKey</Code></Error>', 404);
  const [, from = '0', to = ''] = /^bytes=(\d+)-(\d*)$/.exec(headers.range ?? '') ?? [];
  const body = object.subarray(Number(from), to === '' ? undefined : Number(to) + 1);
  const range = `bytes ${from}-${Number(from) + body.length - 1}/${object.length}`;
  return {
    status: headers.range === undefined ? 200 : 206,
    headers: {
      'content-length': body.length,
      'content-range': range,
      etag: '"0"',
      'last-modified': new Date().toUTCString(),
    },
    ...(method === 'HEAD' ? {} : { body }),
  };
}

const xml = (text: string, status = 200): S3Response => ({
  status,
  headers: { 'content-type': 'application/xml' },
  body: `<?xml version="1.0" encoding="UTF-8"?>${text}`,
});
