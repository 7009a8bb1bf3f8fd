import assert from 'node:assert/strict';
import { after, before } from 'node:test';
import type { Browser, Page } from 'playwright-core';
import { waitFor } from '../drills/harness/wait.ts';
import { TestStack } from '../testing/harness/test-stack.ts';
import { slowTest } from '../testing/tiers.ts';
import type { DashboardEvent } from './protocol.ts';
import { openBrowser, openPage, NEEDS_BROWSER } from './testing/browser.ts';
import { Visitor } from './testing/visitor.ts';

const OPTIONS = { timeout: 300_000, skip: NEEDS_BROWSER };
const WAIT_MS = 90_000;
const POLL_MS = 250;

let stack: TestStack;
let browser: Browser;
let page: Page;
let visitor: Visitor;
const errors: string[] = [];

before(async () => {
  if (OPTIONS.skip !== false) return;
  stack = await TestStack.create({ maxShards: 2 });
  [browser] = await Promise.all([openBrowser(), stack.start()]);
  page = await openPage(browser, WAIT_MS);
  page.on('pageerror', ({ message }) => errors.push(message));
  await page.goto(stack.dashboardLink);
  visitor = await Visitor.at(stack.dashboardLink);
});

after(async () => {
  visitor?.leave();
  await browser?.close();
  await stack?.discard();
  assert.deepEqual(errors, []);
});

const logged = (code: string, text: string): Promise<unknown> =>
  page.waitForSelector(`#log [data-code=${code}]:has-text("${text}")`);
const healthy = (shard: number): Promise<unknown> =>
  page.waitForSelector(`[data-shard="${shard}"][data-level=healthy]`);

const statusOf = (shard: number) => stack.shard(shard).status();
const rowsOn = async (shard: number): Promise<number> =>
  Number((await stack.shard(shard).query('SELECT COUNT(*) FROM holdfast.property'))[0]);

/** Runs the load until shard 1 has rows. */
async function load(): Promise<void> {
  await visitor.submit({ do: 'load', load: 'gentle' });
  await waitFor('rows on shard 1', async () => (await rowsOn(1)) >= 20, WAIT_MS, POLL_MS);
}

/** Stops the test traffic, and waits until all rows that it wrote are verified and deleted. */
async function finalVerdict() {
  await visitor.submit({ do: 'load', load: 'off' });
  const isEmpty = async (): Promise<boolean> => (await rowsOn(0)) + (await rowsOn(1)) === 0;
  await waitFor('the checker to delete all rows', isEmpty, WAIT_MS, POLL_MS);
  const now = Date.now();
  const isIdle = ({ at, verdict }: DashboardEvent & { kind: 'verdict' }): boolean =>
    at > now && verdict.comparedRows === 0;
  return (await visitor.heard('verdict', isIdle, WAIT_MS)).verdict;
}

slowTest(
  'the dashboard shows a newly added shard, and verifies the rows written to that shard',
  OPTIONS,
  async () => {
    await page.waitForSelector('.part[data-role=primary]');
    await visitor.heard('verdict', ({ verdict }) => verdict.acknowledged > 0, WAIT_MS);
    assert.equal(await page.isVisible('#shards'), false);
    assert.doesNotMatch(JSON.stringify(visitor.news), /"shards"/);

    await stack.output('scale', 'shards=2');
    await Promise.all([healthy(0), healthy(1)]);
    await load();
    const { lost, twice, wrongReads } = await finalVerdict();
    assert.deepEqual([lost, twice, wrongReads], [0, 0, 0]);
  },
);

slowTest(
  'killing the primary of shard 1 from the dashboard loses no write',
  OPTIONS,
  async (context) => {
    context.after(async () => {
      for (const id of ['#headline', '#log']) context.diagnostic(await page.innerText(id));
    });
    await load();
    await page.click('[data-shard="1"]');
    const first = await statusOf(0);
    const second = await statusOf(1);
    const primary = second.operator?.primary ?? '';
    const pid = second.processes.find(({ name }) => name === primary)?.pid;
    await page.click(`#${primary}[data-role=primary]`);
    await page.waitForSelector(`#actions-title:has-text("Shard 1: ${primary}")`);
    await page.waitForSelector(`#actions-facts:has-text("pid ${pid},")`);
    await page.click('#actions [data-do=kill]');

    await logged('FAILOVER', `Shard 1: Failover from ${primary}`);
    const successor = (await statusOf(1)).operator?.primary ?? '';
    assert.notEqual(successor, primary);
    await page.waitForSelector(`#headline:has-text("Shard 1"):has-text("primary ${successor}")`);
    await Promise.all([page.waitForSelector(`#${primary}[data-role=replica]`), healthy(1)]);
    assert.equal(await page.textContent('[data-shard="1"] .leader'), `primary ${successor}`);
    assert.equal((await statusOf(0)).operator?.epoch, first.operator?.epoch);

    const verdict = await finalVerdict();
    context.diagnostic(JSON.stringify(verdict));
    assert.deepEqual(
      [verdict.failed, verdict.lost, verdict.twice, verdict.wrongReads],
      [0, 0, 0, 0],
    );
    assert.equal(await page.textContent('#lost'), '0');
  },
);

slowTest(
  'a fault scenario started from the dashboard affects only the selected shard and the components that all shards share',
  OPTIONS,
  async () => {
    await load();
    const first = await statusOf(0);
    const second = await statusOf(1);
    await page.click('[data-scenario=one-of-everything]');
    await logged('FAILOVER', `Shard 1: Failover from ${second.operator?.primary}`);
    await logged('PROCESS_EXITED', 'web-1');
    const { lost, twice } = await finalVerdict();
    await healthy(1);
    assert.deepEqual(
      [lost, twice, (await statusOf(0)).operator?.epoch],
      [0, 0, first.operator?.epoch],
    );
    const refusal = await visitor.submit({ do: 'kill', part: 'mysql-0', shard: 2 });
    assert.equal(refusal, 'Shard 2 does not exist, or cannot be reached yet.');
  },
);

slowTest('rows that disappear from shard 1 are reported as lost', OPTIONS, async () => {
  await load();
  await stack.shard(1).query('DELETE FROM holdfast.property');
  assert.ok((await finalVerdict()).lost > 0);
  await page.waitForSelector('.wrong > #lost');
});
