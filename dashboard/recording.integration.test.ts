import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DashboardEvent } from './protocol.ts';
import { serveDashboard } from './server/http/server.ts';
import { replayed } from './server/recording.ts';
import { viewOf } from './server/view.ts';
import { openBrowser, NEEDS_BROWSER } from './testing/browser.ts';
import { everythingFor } from './testing/canary.ts';
import { MYSQL_ONLY, observed } from './testing/status.ts';
import { Visitor } from './testing/visitor.ts';

const OPTIONS = { timeout: 120_000, skip: NEEDS_BROWSER };

const AT = Date.UTC(2026, 0, 1);

const SWAPPED = { rows: { 'mysql-0': { role: 'replica' }, 'mysql-1': { role: 'primary' } } };

const RECORDING: readonly DashboardEvent[] = [
  { kind: 'hello', at: AT, where: 'machine', caption: 'A drill' },
  { kind: 'status', at: AT + 10, view: viewOf(observed(MYSQL_ONLY, { reason: 'canary' })) },
  { kind: 'said', at: AT + 2000, text: 'killed the canary' },
  { kind: 'status', at: AT + 2120, view: viewOf(observed(MYSQL_ONLY, SWAPPED)) },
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
  await page.waitForSelector('#caption:has-text("A drill")');
  assert.equal(await page.isVisible('.scenarios'), false);
  const stranger = await Visitor.at(new URL('/', link).href);
  await page.waitForSelector('#timeline text:has-text("killed the canary")');
  await page.waitForSelector('#mysql-1[data-role=primary]');
  await stranger.heard('status', ({ at }) => at === AT + 2120, 30_000);
  stranger.leave();
  assert.doesNotMatch(await everythingFor(stranger), /canary/);
});
