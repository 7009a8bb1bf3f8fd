import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { findWordpress, serveWordpress } from '../../drills/gateway/applications/wordpress.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { skipWithout, startPlainServer } from '../harness/stock-server.ts';
import { startStack, TestBed } from './fixtures/test-bed.ts';
import type { Side } from './fixtures/writers.ts';

const skip = skipWithout('8.0') || (await findWordpress().then(() => false, String));
const stack = await startStack();

test(
  'migrates WordPress from MySQL 8.0 and back without losing a post',
  { skip, timeout: 600_000 },
  async (t) => {
    await using source = await startPlainServer({ series: '8.0', gtids: false });
    await using bed = await TestBed.create(stack, source, 'wordpress');
    await using resources = new AsyncDisposableStack();
    const site = await serveWordpress({ ...bed.loginAt('source'), url: '' }, resources, t.signal);

    const posts = new Map<string, number>();
    let lastFailure: unknown;
    const stopped = new AbortController();
    resources.defer(() => stopped.abort());
    const author = (async () => {
      for (let n = 0; !stopped.signal.aborted; n++) {
        const title = `Grüße 🐬 ${n}`;
        // Requests are expected to fail after a cutover, until WordPress is pointed at the new
        // server.
        const id = await site.write(title).catch((error: unknown) => void (lastFailure = error));
        if (id !== undefined) posts.set(title, id);
        await sleep(200);
      }
    })();
    async function publishOn(side: Side): Promise<void> {
      site.connectTo('127.0.0.1', bed.loginAt(side).port);
      const goal = posts.size + 10;
      await waitFor(`posts on the ${side}`, () => posts.size >= goal, 120_000).catch(
        (error: Error) => assert.fail(`${error.message}. Last failure: ${String(lastFailure)}`),
      );
    }

    await bed.grant('--way-back');
    await bed.migrate('start');
    await publishOn('source');
    await bed.migrate('cutover', '--yes');
    await assert.rejects(site.write('on the closed source'), /status 500/);
    await publishOn('cluster');
    await bed.migrate('back', '--yes');
    await assert.rejects(site.write('on the closed cluster'), /status 500/);
    await publishOn('source');
    stopped.abort();
    await author;

    const rows = await source.sql<{ id: number; title: string }>(
      "SELECT ID AS id, post_title AS title FROM wordpress.wp_posts WHERE post_type = 'post' ORDER BY ID",
    );
    const stored = rows.filter(({ title }) => posts.has(title)).map(({ id, title }) => [title, id]);
    assert.deepEqual(stored, [...posts]);
    await bed.untilEqual();
    t.diagnostic(`${posts.size} acknowledged posts`);
  },
);
