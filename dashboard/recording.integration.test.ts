import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DashboardEvent } from './protocol.ts';
import { replayed } from './server/recording.ts';
import { serveDashboard } from './server/server.ts';
import { findChromium, NO_BROWSER, openBrowser } from './testing/browser.ts';
import { part } from './testing/part.ts';

const OPTIONS = { timeout: 120_000, skip: findChromium() === undefined ? NO_BROWSER : false };

const AT = Date.UTC(2026, 0, 1);

/** A recording of a failover that takes 120 ms. */
const RECORDING: readonly DashboardEvent[] = [
  { kind: 'hello', at: AT, where: 'machine', faults: [], hint: 'A drill', log: [] },
  {
    kind: 'parts',
    at: AT + 10,
    parts: [part('mysql-0', 'primary'), part('mysql-1', 'replica'), part('mysql-2', 'replica')],
  },
  { kind: 'fault', at: AT + 4000, part: 'mysql-0', fault: 'kill' },
  { kind: 'step', at: AT + 4020, step: 'notice', members: ['mysql-0'], text: '' },
  { kind: 'step', at: AT + 4120, step: 'release', members: ['mysql-1'], text: '' },
];

test('replays a recorded drill without offering fault injection', OPTIONS, async (context) => {
  const { link, close } = await serveDashboard(0, replayed(RECORDING));
  const browser = await openBrowser();
  context.after(async () => {
    await browser.close();
    close();
  });
  const page = await browser.newPage();
  await page.goto(link);
  await page.waitForSelector('#headline:has-text("A drill")');
  assert.equal(await page.isVisible('.scenarios'), false);
  await page.waitForSelector('#headline:has-text("mysql-1 took over after 120")');
  assert.equal(await page.getAttribute('#mysql-1', 'data-role'), 'primary');
});
