import type { IncomingMessage, ServerResponse } from 'node:http';
import type { DashboardEvent, Listing } from '../protocol.ts';
import type { Backend } from './backend.ts';
import { eventListing, failoverListing } from './history-listing.ts';
import { parseOrder } from './orders.ts';
import type { Records } from './records.ts';
import { HEADERS, reply, replyJson } from './responses.ts';
import { sessionListing } from './session-listing.ts';

/** The size limits for a command's body, and for events buffered for a slow browser. */
const MOST_BYTES = 1000;
const MOST_UNREAD_BYTES = 1_000_000;

const BEAT_MS = 500;

/** A request that has passed the guard. */
interface Call {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly world: Backend;
  readonly path: string;
  readonly query: URLSearchParams;
  /** Whether the request has the administrator's key. */
  readonly isAdmin: boolean;
}

interface Route {
  readonly method: 'GET' | 'POST';
  readonly path: RegExp;
  /** A read-only dashboard refuses every route that does not declare this. */
  readonly onlyReads?: true;
  readonly handle: (call: Call) => Promise<void> | void;
}

/** Everything that the dashboard serves besides its static files. */
export const ROUTES: readonly Route[] = [
  { method: 'GET', path: /^\/stream$/, onlyReads: true, handle: stream },
  { method: 'GET', path: /^\/part\/[a-z]+(-\d+)?$/, onlyReads: true, handle: details },
  { method: 'GET', path: /^\/failovers$/, onlyReads: true, handle: failovers },
  { method: 'GET', path: /^\/events$/, onlyReads: true, handle: events },
  { method: 'GET', path: /^\/sessions$/, onlyReads: true, handle: sessions },
  { method: 'POST', path: /^\/order$/, handle: order },
];

/** Streams events as newline-delimited JSON. */
function stream({ response, world }: Call): void {
  response.writeHead(200, { ...HEADERS, 'content-type': 'application/x-ndjson' });
  const send = (news: DashboardEvent): void => {
    response.write(`${JSON.stringify(news)}\n`);
    // Disconnect a browser that has stopped reading. It gets the full state when it reconnects.
    if (response.writableLength > MOST_UNREAD_BYTES) response.destroy();
  };
  const { news, leave, now = Date.now } = world.join(send);
  const beat = (): void => send({ kind: 'beat', at: now() });
  const beating = setInterval(beat, BEAT_MS);
  response.once('close', () => {
    clearInterval(beating);
    leave();
  });
  for (const one of news) send(one);
  beat();
}

const HIDDEN_LOG = ['The log is for administrators.', 'Open the link from holdfast dashboard.'];

async function details({ response, world, path, query, isAdmin }: Call): Promise<void> {
  const found = await world.details(path.slice('/part/'.length), Number(query.get('shard')));
  if (found === undefined) return reply(response, 404, `Not found: ${path}`);
  // A log can contain client addresses and statements.
  const isOpen = isAdmin || (world.mode ?? 'demo') === 'demo';
  replyJson(response, 200, isOpen ? found : { ...found, log: HIDDEN_LOG });
}

async function list(
  { response, world: { records }, path }: Call,
  read: (records: Records) => Promise<Listing>,
): Promise<void> {
  if (records === undefined) return reply(response, 404, `Not found: ${path}`);
  replyJson(response, 200, await read(records));
}

function failovers(call: Call): Promise<void> {
  return list(call, async (records) => failoverListing(await records.events({})));
}

function events(call: Call): Promise<void> {
  return list(call, async (records) => eventListing(await records.events({}), call.isAdmin));
}

const NO_KEY =
  'Sessions are for administrators only. Run npx holdfast dashboard, and open the link for ' +
  'administrators that it prints. The link changes with each start.';

async function sessions(call: Call): Promise<void> {
  if (!call.isAdmin) return reply(call.response, 403, NO_KEY);
  await list(call, async (records) => sessionListing(await records.sessions()));
}

async function order({ request, response, world }: Call): Promise<void> {
  let text = '';
  for await (const chunk of request) {
    text += String(chunk);
    if (text.length > MOST_BYTES) return reply(response, 413, 'The request body is too large.');
  }
  const command = parseOrder(text);
  if (command === undefined) return reply(response, 400, 'Invalid command. Reload the page.');
  const result = await world.obey(command);
  if (result === undefined) response.writeHead(204, HEADERS).end();
  else if (typeof result === 'string') reply(response, 409, result);
  else replyJson(response, 428, result);
}
