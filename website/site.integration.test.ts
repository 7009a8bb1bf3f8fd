import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { extname, join } from 'node:path';
import { after, before, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import {
  assertAccessible,
  findChromium,
  NO_BROWSER,
  openBrowser,
  SCREENS,
} from '../dashboard/testing/browser.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { outside, run } from '../proof/simulation/run.ts';
import { seededSchedule } from '../proof/simulation/seeds.ts';
import { buildSite, bundle } from './build.ts';
import { NARRATED_SCENARIOS } from './scenarios.ts';

const OPTIONS = { timeout: 170_000, skip: findChromium() === undefined ? NO_BROWSER : false };
const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html',
  '.css': 'text/css',
  '.js': 'text/javascript',
};

const directory = temporaryDirectory('holdfast-site-');
let server: Server;
let url: string;
let browser: Browser;
let page: Page;

/** Opens a tab with long timeouts for busy machines. Any script error fails the test. */
async function newPage(options: BrowserContextOptions = {}): Promise<Page> {
  const opened = await browser.newPage(options);
  opened.setDefaultTimeout(60_000);
  opened.on('pageerror', (error) => assert.fail(error));
  return opened;
}

before(async () => {
  await buildSite(directory);
  // Serve the site from a subdirectory, as GitHub Pages does.
  server = createServer(({ url: path = '' }, response) => {
    const name = path.replace('/some/folder/', '') || 'index.html';
    response.setHeader('content-type', TYPES[extname(name)] ?? '');
    response.end(readFileSync(join(directory, name)));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/some/folder/`;
  if (OPTIONS.skip !== false) return;
  browser = await openBrowser();
  page = await newPage({ viewport: { width: 1440, height: 900 }, reducedMotion: 'reduce' });
});

after(async () => {
  await browser?.close();
  server.closeAllConnections();
  server.close();
});

const textOf = async (id: string, on = page): Promise<string> =>
  (await on.textContent(`#${id}`)) ?? '';
const titled = (words: string, on = page): Promise<unknown> =>
  on.waitForSelector(`#headline:has-text("${words}")`);
const verdict = async (): Promise<readonly string[]> => [
  await textOf('failed'),
  await textOf('lost'),
  await textOf('twice'),
];

test('another member takes over when the user kills the primary', OPTIONS, async () => {
  // This test loads the site from file://. The others load it over HTTP.
  await page.goto(pathToFileURL(join(directory, 'index.html')).href);
  await titled('healthy');
  await page.click('#mysql-0');
  await page.click('#actions [data-do=kill]');
  await page.waitForSelector('#mysql-0[data-state=stopped]');
  await page.waitForSelector('#failover-of:has-text("mysql-0 →")');
  assert.deepEqual(await verdict(), ['0', '0', '0']);
  await page.click('#help button:has-text("Recover mysql-0")');
  await page.waitForSelector('#mysql-0[data-level=healthy][data-role=replica]');
});

test(
  'the user can step through simulated time, and a copied link reopens the demo at the same moment',
  OPTIONS,
  async () => {
    await page.goto(url);
    await titled('healthy');
    await page.click('[data-time=pause]');
    await page.waitForSelector('#pause-button:has-text("Continue")');
    const moments: string[] = [];
    for (const way of ['back', 'back', 'on']) {
      const before = await textOf('moment');
      await page.click(`[data-time=${way}]`);
      await page.waitForFunction(`document.getElementById('moment').textContent !== '${before}'`);
      moments.push(await textOf('moment'));
    }
    assert.ok(Number.parseFloat(moments[1] ?? '') < Number.parseFloat(moments[0] ?? ''));
    assert.equal(moments[2], moments[0]);
    await titled('Back at');
    await page.click('[data-time=link]');
    await page.waitForFunction('location.hash.length > 100');
    const other = await newPage();
    await other.goto(page.url());
    await other.waitForSelector(`#moment:has-text("${moments[2]}")`);
    assert.equal(await textOf('line', other), await textOf('line'));
    assert.equal(await textOf('lost-of', other), await textOf('lost-of'));
    await other.close();
  },
);

test('the site reports a lost acknowledged write when fencing is disabled', OPTIONS, async () => {
  await page.goto(url);
  await page.click('[data-tell=no-fence]');
  for (const sentence of [1, 2, 3]) {
    await page.waitForSelector(`#explanation-text:has-text("${sentence} of 4")`);
    assert.equal(await textOf('lost'), '0');
    await page.click('#help [data-do=on]');
  }
  await titled('acknowledged write is lost');
  assert.equal(await textOf('lost'), '1');
  await page.click('#help [data-do=leave]');
  await titled('healthy');
  assert.equal(await textOf('lost'), '0');
});

test(
  "clicking a scenario's button on the demo site shows the first step of that scenario's explanation",
  OPTIONS,
  async () => {
    await page.goto(url);
    assert.equal(await page.locator('[data-tell]').count(), NARRATED_SCENARIOS.length);
    for (const { name, sentences } of NARRATED_SCENARIOS) {
      await page.click(`[data-tell=${name}]`);
      await titled(sentences[0]?.title ?? '');
      await page.waitForSelector(`#explanation-text:has-text("1 of ${sentences.length}")`);
    }
  },
);

test('the site is usable by keyboard, on a phone and in dark mode', OPTIONS, async () => {
  for (const screen of SCREENS) {
    const one = await newPage(screen);
    await one.goto(url);
    await titled('healthy', one);
    await assertAccessible(one, 'mysql-1');
    assert.equal(await one.evaluate('document.documentElement.scrollWidth'), screen.viewport.width);
    await one.close();
  }
});

test(
  'the simulation produces identical event logs in Node.js and Chromium for 100 seeds',
  OPTIONS,
  async () => {
    // Compare only the first 12 simulated seconds. They include the start of most faults, but not
    // the final recovery phase, which the browser does not run.
    const seeds = 100;
    const until = 12_000;
    const one = await newPage();
    await one.addScriptTag({ content: await bundle('website/browser/testing/histories.ts') });
    const there = one.evaluate<readonly string[]>(`historiesOf(${seeds}, ${until})`);
    const here: string[] = [];
    for (let seed = 1; seed <= seeds; seed += 1) {
      const lines: string[] = [];
      await outside(() =>
        run(seededSchedule(seed), (at, who, what) => {
          if (at <= until) lines.push(`${at} ${who}: ${what}`);
        }),
      );
      assert.ok(lines.length > 30);
      here.push(lines.join('\n'));
    }
    for (const [index, history] of (await there).entries()) {
      assert.equal(history, here[index], `seed ${index + 1}`);
    }
    assert.equal((await there).length, seeds);
    await one.close();
  },
);
