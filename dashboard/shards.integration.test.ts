import assert from 'node:assert/strict';
import { after, before } from 'node:test';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import type { Browser, Page } from 'playwright-core';
import { fetchJson } from '../common/http.ts';
import { DATABASE, LOOPBACK, USERS } from '../common/names.ts';
import { shardBasePort } from '../config/sections/shards.ts';
import { shardDirectory } from '../platform/local/shards/paths.ts';
import { readSecrets } from '../platform/local/stack/data-folder.ts';
import { pathsIn, portsFrom } from '../platform/local/stack/layout.ts';
import type { StackStatus } from '../platform/status/view.ts';
import { runCli } from '../testing/cli.ts';
import { slowTest } from '../testing/tiers.ts';
import { waitFor } from '../testing/wait.ts';
import type { News } from './protocol.ts';
import { findChromium, NO_BROWSER, openBrowser } from './testing/browser.ts';
import { startStack, type TestStack } from './testing/stack.ts';
import { Visitor } from './visitor.ts';

const OPTIONS = { timeout: 300_000, skip: findChromium() === undefined ? NO_BROWSER : false };
const [WAIT_MS, POLL_MS] = [90_000, 250];

let stack: TestStack;
let browser: Browser;
let page: Page;
let visitor: Visitor;
const errors: string[] = [];

before(async () => {
  if (OPTIONS.skip !== false) return;
  [stack, browser] = await Promise.all([startStack([], 2), openBrowser()]);
  page = await browser.newPage({
    viewport: { width: 1440, height: 900 },
    reducedMotion: 'reduce',
  });
  page.setDefaultTimeout(WAIT_MS);
  page.on('pageerror', ({ message }) => errors.push(message));
  await page.goto(stack.dashboardUrl);
  visitor = await Visitor.at(stack.dashboardUrl);
});

after(async () => {
  visitor?.leave();
  await browser?.close();
  await stack?.stop();
  assert.deepEqual(errors, []);
});

const logged = (text: string): Promise<unknown> =>
  page.waitForSelector(`#log span:has-text("${text}")`);
const healthy = (shard: number): Promise<unknown> =>
  page.waitForSelector(`[data-shard="${shard}"][data-health=healthy]`);

async function statusOf(shard: number): Promise<StackStatus> {
  const { supervisor } = portsFrom(shardBasePort((await stack.status()).basePort, shard));
  return (await fetchJson(supervisor, '/status', 5000)) as StackStatus;
}

async function onPrimaryOf(shard: number, query: string): Promise<readonly RowDataPacket[]> {
  const { basePort, operator } = await statusOf(shard);
  const sql = await createConnection({
    host: LOOPBACK,
    port: portsFrom(basePort).mysqlAdmin(Number(operator?.primary?.at(-1))),
    user: USERS.operator,
    password: readSecrets(pathsIn(shardDirectory(stack.dataDir, shard)).secrets).mysql.operator,
    database: DATABASE,
  });
  return (await sql.query<RowDataPacket[]>(query).finally(() => sql.destroy()))[0];
}

const rowsOn = async (shard: number): Promise<number> =>
  Number((await onPrimaryOf(shard, 'SELECT COUNT(*) AS n FROM property'))[0]?.['n']);

/** Runs the load until shard 1 has rows. */
async function load(): Promise<void> {
  await visitor.order({ do: 'load', load: 'gentle' });
  await waitFor('rows on shard 1', async () => (await rowsOn(1)) >= 20, WAIT_MS, POLL_MS);
}

/** Ends the load, and waits until all its rows are verified and deleted. */
async function finalVerdict() {
  await visitor.order({ do: 'load', load: 'off' });
  const isEmpty = async (): Promise<boolean> => (await rowsOn(0)) + (await rowsOn(1)) === 0;
  await waitFor('the checker to delete all rows', isEmpty, WAIT_MS, POLL_MS);
  const now = Date.now();
  const isIdle = ({ at, verdict }: News & { kind: 'verdict' }): boolean =>
    at > now && verdict.comparedRows === 0;
  return (await visitor.heard('verdict', isIdle, WAIT_MS)).verdict;
}

slowTest('a shard that is added appears, and its rows are verified', OPTIONS, async () => {
  await page.waitForSelector('.part[data-role=primary]');
  await visitor.heard('verdict', ({ verdict }) => verdict.acknowledged > 0, WAIT_MS);
  assert.equal(await page.isVisible('#shards'), false);
  assert.doesNotMatch(JSON.stringify(visitor.news), /"shards?"/);

  const { code, stderr } = await runCli(['scale', '--data', stack.dataDir, 'shards=2']);
  assert.equal(code, 0, stderr);
  await Promise.all([healthy(0), healthy(1), logged('Shard 1 was added')]);
  await load();
  const { lost, twice, wrongReads } = await finalVerdict();
  assert.deepEqual([lost, twice, wrongReads], [0, 0, 0]);
});

slowTest('a click kills the primary of shard 1, and no write is lost', OPTIONS, async (context) => {
  context.after(async () => {
    for (const id of ['#headline', '#log']) context.diagnostic(await page.innerText(id));
  });
  await load();
  await page.click('[data-shard="1"]');
  const [first, second] = [await statusOf(0), await statusOf(1)];
  const primary = second.operator?.primary ?? '';
  const pid = second.processes.find(({ name }) => name === primary)?.pid;
  await page.click(`#${primary}[data-role=primary]`);
  await page.waitForSelector(`#actions-title:has-text("Shard 1: ${primary}")`);
  await page.waitForSelector(`#actions-facts:has-text("pid ${pid},")`);
  await page.click('#actions [data-do=kill]');

  await logged(`Shard 1: ${primary} was killed`);
  await page.waitForSelector('#headline:has-text("took over after")');
  const successor = (await statusOf(1)).operator?.primary ?? '';
  assert.notEqual(successor, primary);
  assert.match(await page.innerText('#headline'), new RegExp(`^Shard 1: ${successor} took over`));
  assert.equal(await page.locator('#steps .done').count(), 5);
  await Promise.all([logged(`Shard 1: ${primary} is back as a replica`), healthy(1)]);
  assert.equal(await page.textContent('[data-shard="1"] .leader'), `primary ${successor}`);
  assert.equal((await statusOf(0)).operator?.epoch, first.operator?.epoch);

  const verdict = await finalVerdict();
  context.diagnostic(JSON.stringify(verdict));
  assert.deepEqual([verdict.failed, verdict.lost, verdict.twice, verdict.wrongReads], [0, 0, 0, 0]);
  assert.equal(await page.textContent('#lost'), '0');
});

slowTest('a story breaks the selected shard, and the shared parts', OPTIONS, async () => {
  await load();
  const [first, second] = [await statusOf(0), await statusOf(1)];
  await page.click('[data-story=one-of-everything]');
  await logged(`Shard 1: ${second.operator?.primary} was killed`);
  await page.waitForSelector('#log span:text-is("web-1 was killed")');
  const { lost, twice } = await finalVerdict();
  await healthy(1);
  assert.deepEqual(
    [lost, twice, (await statusOf(0)).operator?.epoch],
    [0, 0, first.operator?.epoch],
  );
  const refusal = await visitor.order({ do: 'kill', part: 'mysql-0', shard: 2 });
  assert.equal(refusal, 'Shard 2 does not exist, or cannot be reached yet.');
});

slowTest('rows that disappear from shard 1 are reported as lost', OPTIONS, async () => {
  await load();
  await onPrimaryOf(1, 'DELETE FROM property');
  assert.ok((await finalVerdict()).lost > 0);
  await page.waitForSelector('.wrong > #lost');
});
