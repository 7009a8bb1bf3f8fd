import assert from 'node:assert/strict';
import { Visitor } from './visitor.ts';

const ROUTES = [
  'sessions',
  'events',
  'failovers',
  'part/mysql-0',
  'part/web-0',
  'command',
  'nothing',
];

/** Everything that a visitor gets: its stream so far, the page, and the response of every route. */
export async function everythingFor(visitor: Visitor): Promise<string> {
  const responses = await Promise.all([
    ...['', ...ROUTES].map(async (path) => (await visitor.request('GET', path)).text()),
    visitor.submit({ do: 'back', part: 'web-0' }),
  ]);
  return [JSON.stringify(visitor.news), ...responses].join('\n');
}

/**
 * Asserts that each secret reaches a viewer with the key, and that the word `canary`, which they all
 * contain, reaches nobody else.
 */
export async function assertOnlyForKey(link: string, secrets: readonly RegExp[]): Promise<void> {
  const links = [link, new URL('/', link).href, `${link}x`];
  const visitors = await Promise.all(links.map((one) => Visitor.at(one)));
  const [admin = assert.fail(), ...strangers] = visitors;
  try {
    await admin.heard('status', ({ view }) => /canary/.test(JSON.stringify(view)), 60_000);
    const sent = await admin.heard('log', (log) => /canary/.test(JSON.stringify(log)), 60_000);
    const all = await everythingFor(admin);
    for (const secret of secrets) assert.match(all, secret);
    for (const stranger of strangers) {
      await stranger.heard('log', ({ at }) => at >= sent.at, 60_000);
      await stranger.heard('status', ({ view }) => view.parts.length > 0, 60_000);
      assert.doesNotMatch(await everythingFor(stranger), /canary/i);
    }
  } finally {
    for (const visitor of visitors) visitor.leave();
  }
}
