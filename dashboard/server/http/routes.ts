import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Listing } from '../../protocol.ts';
import type { Backend } from '../backend.ts';
import { parseCommand } from '../commands.ts';
import { eventListing, failoverListing } from '../history-listing.ts';
import type { Records } from '../records.ts';
import { sessionListing } from '../session-listing.ts';
import { HEADERS, reply, replyJson } from './responses.ts';

/** The size limit for a command's body. */
const MOST_BYTES = 1000;

/** A request that has the key. */
interface Call {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly backend: Backend;
  readonly path: string;
  readonly query: URLSearchParams;
}

interface Route {
  readonly method: 'GET' | 'POST';
  readonly path: RegExp;
  /** A read-only dashboard refuses every route that does not declare this. */
  readonly onlyReads?: true;
  readonly handle: (call: Call) => Promise<void>;
}

const listing = (path: RegExp, read: (records: Records) => Promise<Listing>): Route => ({
  method: 'GET',
  path,
  onlyReads: true,
  handle: async ({ response, backend: { records } }) => {
    if (records === undefined) return reply(response, 404, 'A recording has no listings.');
    replyJson(response, 200, await read(records));
  },
});

/** Everything that the dashboard serves besides its static files and its stream. */
export const ROUTES: readonly Route[] = [
  { method: 'GET', path: /^\/part\/[a-z]+(-\d+)?$/, onlyReads: true, handle: details },
  listing(/^\/failovers$/, async (records) => failoverListing(await records.events({}))),
  listing(/^\/events$/, async (records) => eventListing(await records.events({}))),
  listing(/^\/sessions$/, async (records) => sessionListing(await records.sessions())),
  { method: 'POST', path: /^\/command$/, handle: command },
];

async function details({ response, backend, path, query }: Call): Promise<void> {
  const found = await backend.details(path.slice('/part/'.length), Number(query.get('shard')));
  if (found === undefined) return reply(response, 404, `Not found: ${path}`);
  replyJson(response, 200, found);
}

async function command({ request, response, backend }: Call): Promise<void> {
  let text = '';
  for await (const chunk of request) {
    text += String(chunk);
    if (text.length > MOST_BYTES) return reply(response, 413, 'The request body is too large.');
  }
  const command = parseCommand(text);
  if (command === undefined) return reply(response, 400, 'Invalid command. Reload the page.');
  const result = await backend.perform(command);
  if (result === undefined) response.writeHead(204, HEADERS).end();
  else if (typeof result === 'string') reply(response, 409, result);
  else replyJson(response, 428, result);
}
