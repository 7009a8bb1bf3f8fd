import assert from 'node:assert/strict';
import { after, before, test, type TestContext } from 'node:test';
import type { Browser, Page } from 'playwright-core';
import { slowTest } from '../testing/tiers.ts';
import {
  assertNoViolations,
  openBrowser,
  NEEDS_BROWSER,
  saveScreenshot,
} from './testing/browser.ts';
import { MARKUP, openFakeInstallation } from './testing/installation.ts';
import { overlapsOn } from './testing/overlaps.ts';
import { openScene, virtualIpAt, type Scene } from './testing/scene.ts';
import { MYSQL_ONLY, shardsOf, type Counts } from './testing/status.ts';

const OPTIONS = { timeout: 170_000, skip: NEEDS_BROWSER };

const DEFAULT: Counts = { nginx: 2, web: 2, redis: 3, sentinel: 3, gateway: 2 };
const LARGE: Counts = { nginx: 2, web: 8, redis: 5, sentinel: 3, gateway: 0 };
const LARGER: Counts = { nginx: 3, web: 20, redis: 5, sentinel: 5, gateway: 3 };
const DATABASE_ONLY: Counts = { nginx: 0, web: 0, redis: 0, sentinel: 0, gateway: 2 };

let browser: Browser;
before(async () => {
  if (OPTIONS.skip === false) browser = await openBrowser();
});
after(() => browser?.close());

async function visit(context: TestContext, width: number): Promise<readonly [Scene, Page]> {
  const scene = await openScene();
  const page = await browser.newPage({
    viewport: { width, height: 900 },
    reducedMotion: 'reduce',
    bypassCSP: true,
  });
  const errors: string[] = [];
  page.on('pageerror', ({ message }) => errors.push(message));
  page.setDefaultTimeout(60_000);
  context.after(async () => {
    await page.close();
    scene.close();
    assert.deepEqual(errors, []);
  });
  await page.goto(scene.url);
  return [scene, page];
}

/**
 * Scales the stack, and waits until the dashboard shows exactly the expected processes, in order.
 */
async function scale(scene: Scene, page: Page, counts: Counts): Promise<void> {
  scene.show(counts);
  const { gateway, ...others } = counts;
  const names = Object.entries({ ...others, mysql: 3, operator: 1, gateway }).flatMap(
    ([kind, count]) =>
      Array.from({ length: count }, (_, index) =>
        kind === 'operator' ? kind : `${kind}-${index}`,
      ),
  );
  await page.waitForFunction(`[...document.querySelectorAll('.part[data-level=healthy]')]
    .filter((card) => card.checkVisibility())
    .map((card) => card.querySelector('.name').textContent).join() === '${names.join()}'`);
  if (gateway > 0) await page.waitForSelector(`#gateway-${gateway - 1}:has-text("2,000 clients")`);
}

/** Checks for overlaps with the system font and with DejaVu Sans, the widest common font. */
async function assertNoOverlap(page: Page, layout: string): Promise<void> {
  for (const font of ['', "'DejaVu Sans', Verdana, sans-serif"]) {
    await page.evaluate(`document.documentElement.style.setProperty('--sans', "${font}")`);
    const name = `${page.viewportSize()?.width}-${layout}-${font === '' ? 'system' : 'dejavu'}`;
    await saveScreenshot(page, name, true);
    assert.deepEqual({ [name]: await overlapsOn(page) }, { [name]: [] });
  }
}

for (const width of [1440, 390, 1200]) {
  const check = width === 1200 ? slowTest : test;
  check(`nothing overlaps at ${width} px while the stack is scaled`, OPTIONS, async (context) => {
    const [scene, page] = await visit(context, width);
    for (const counts of [
      DEFAULT,
      LARGE,
      LARGER,
      { nginx: 5, web: 24, redis: 9, sentinel: 9, gateway: 5 },
      { nginx: 4, web: 4, redis: 2, sentinel: 0, gateway: 0 },
      DATABASE_ONLY,
      { ...DATABASE_ONLY, gateway: 0 },
    ]) {
      await scale(scene, page, counts);
      await assertNoOverlap(page, Object.values(counts).join('-'));
    }
    await scale(scene, page, LARGER);
    const troubles = [
      [['web-11', 'redis-3', 'sentinel-4', 'gateway-1', 'mysql-1'], { state: 'backing-off' }],
      [['web-3', 'redis-1', 'gateway-0'], { health: 'silent' }],
      [['nginx-2'], { problem: 'cannot reach the next layer', inService: false }],
      [['mysql-2'], { role: 'unreachable' }],
    ] as const;
    const rows = Object.fromEntries(
      troubles.flatMap(([names, row]) => names.map((name) => [name, row])),
    );
    const status = { virtualIp: virtualIpAt(1, 3) };
    scene.show(LARGER, { rows, status, frozen: ['nginx-0', 'mysql-2'] });
    await page.waitForSelector('#nginx-1[data-holds=true]');
    await page.waitForSelector('#nginx-2[title$="because it cannot reach the next layer"]');
    await assertNoOverlap(page, 'faults');

    const readers = {
      'reader-1': { problem: 'is starting' },
      'reader-2': { lagSeconds: 3600, isBehind: true },
    } as const;
    const site = {
      role: 'active',
      peer: 'db.west.example.com:3306',
      lagSeconds: 0.42,
      problem: null,
    } as const;
    scene.show(
      { ...DEFAULT, reader: 9 },
      { rows: { 'reader-0': { lagSeconds: 1 }, ...readers }, site },
    );
    await page.waitForSelector('#site');
    assert.deepEqual((await page.locator('#replicas li').allTextContents()).slice(0, 4), [
      'writable site standby at db.west.example.com:3306, lag 0.4\u00a0s',
      'reader-0 running, lag 1.0\u00a0s',
      'reader-1 impaired',
      'reader-2 behind, lag 3600.0\u00a0s',
    ]);
    await assertNoOverlap(page, 'replicas');
  });

  check(`nothing overlaps at ${width} px with 3 and 8 shards`, OPTIONS, async (context) => {
    const [scene, page] = await visit(context, width);
    await scale(scene, page, DEFAULT);
    assert.equal(await page.isVisible('#shards'), false);
    for (const count of [3, 8]) {
      scene.show(DEFAULT, { status: { shards: shardsOf(count, count - 1) } });
      scene.show(MYSQL_ONLY, { rows: { 'mysql-0': { state: 'backing-off' } } }, count - 1);
      await page.click(`[data-shard="${count - 1}"][data-level=critical]`);
      await page.waitForSelector('#mysql-0[data-state=backing-off]');
      assert.equal(await page.textContent('#level'), 'Critical');
      await assertNoOverlap(page, `${count}-shards`);
    }
  });
}

test(
  'the layout checker overlapsOn() detects deliberately overlapping cards and overflowing text',
  OPTIONS,
  async (context) => {
    const [scene, page] = await visit(context, 1440);
    await scale(scene, page, LARGE);
    await page.addStyleTag({
      content: '#redis-4 { top: -15px } #web-7 .name { letter-spacing: 12px; width: 0 }',
    });
    const found = await overlapsOn(page);
    assert.ok(found.includes('redis-3 overlaps redis-4'), found.join('\n'));
    assert.ok(found.includes('"web-7" overflows web-7'), found.join('\n'));
  },
);

test(
  "a process's details popover closes when scaling down removes the process",
  OPTIONS,
  async (context) => {
    const [scene, page] = await visit(context, 1440);
    await scale(scene, page, LARGE);
    await page.click('#web-7');
    await page.waitForSelector('#actions-title:has-text("web-7")');
    await scale(scene, page, DEFAULT);
    await page.waitForSelector('#actions', { state: 'hidden' });
    assert.equal(await page.isVisible('#edge-pause'), false);
  },
);

/** A browser script that lists the nginx cards at which a traffic line ends. */
const REACHED = `[...document.querySelectorAll('#edges .part')].filter((card) => {
  const [box, origin] = [card, document.querySelector('.flows')].map((one) => one.getBoundingClientRect());
  return [...document.querySelectorAll('.flows .band')].some((path) => {
    const { x, y } = path.getPointAtLength(path.getTotalLength());
    return Math.abs(x + origin.x - box.left) < 2 && y + origin.y > box.top && y + origin.y < box.bottom;
  });
}).map(({ id }) => id)`;

test(
  'when the virtual IP moves to another nginx, the address label, traffic lines and timeline show the move',
  OPTIONS,
  async (context) => {
    const [scene, page] = await visit(context, 1440);
    await scale(scene, page, DEFAULT);
    const reached = (names: string) => page.waitForFunction(`${REACHED}.join() === '${names}'`);
    await reached('nginx-0,nginx-1');
    scene.show(DEFAULT, { status: { virtualIp: virtualIpAt(0, 2) } });
    await page.waitForSelector('#nginx-0[data-holds=true]');
    assert.deepEqual(await page.locator('.vrrp').allTextContents(), [
      '198.151.100.200 priority 200',
      'backup priority 175',
    ]);
    await reached('nginx-0');
    assert.equal(await page.isDisabled('#edge-resume'), true);

    await page.click('button:text("Pause the master nginx")');
    const frozen = ['nginx-0'];
    scene.show(DEFAULT, { frozen, status: { virtualIp: { ...virtualIpAt(0, 2), holder: null } } });
    await page.waitForSelector('#warnings .red:has-text("no holder")');
    assert.deepEqual(await page.evaluate(REACHED), []);
    scene.show(DEFAULT, { frozen, status: { virtualIp: virtualIpAt(1, 2) } });
    await page.waitForSelector('#nginx-1 .vrrp b:text("198.151.100.200")');
    await reached('nginx-1');
    await page.waitForSelector('#timeline text:text("IP → nginx-1")');
    await assertNoOverlap(page, 'virtual-ip');

    await Promise.all([page.waitForResponse('**/command'), page.click('#edge-resume')]);
    assert.deepEqual(scene.commands, [
      { do: 'story', story: 'edge-pause' },
      { do: 'back', part: 'nginx-0' },
    ]);
  },
);

test(
  'on a phone, a guarded dashboard asks before a fault, and shows a statement as text',
  OPTIONS,
  async (context) => {
    const installation = await openFakeInstallation('guarded');
    const viewport = { width: 390, height: 844 };
    const page = await browser.newPage({ viewport, reducedMotion: 'reduce', bypassCSP: true });
    context.after(async () => {
      await page.close();
      await installation.close();
    });
    await page.goto(installation.adminUrl);
    await page.waitForSelector('#redis-0[data-role=master]');
    assert.equal(page.url(), installation.url);
    assert.equal(await page.isChecked('[name=load][value=off]'), true);
    assert.deepEqual(installation.reads, { events: 0, sessions: 0 });
    await assertNoOverlap(page, 'guarded');

    await page.click('#sessions summary');
    assert.equal(await page.textContent('#sessions td:nth-child(3) small'), MARKUP);
    assert.equal(await page.locator('#injected').count(), 0);
    assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 390);
    await page.click('#sessions summary');

    const ask = async (): Promise<void> => {
      await page.click('[data-scenario=master-kill]');
      await page.waitForSelector(
        'dialog li:text("redis-0 (master): pod redis-0 in namespace shop")',
      );
    };
    await ask();
    await page.keyboard.press('Enter');
    await ask();
    assert.deepEqual(installation.done, []);
    await assertNoViolations(page);
    await Promise.all([page.waitForResponse('**/command'), page.click('button:text("Inject")')]);
    assert.deepEqual(installation.done, ['shop kill redis-0']);
  },
);

test(
  'failed requests and a long message of the operator change neither the state, the events nor the layout',
  OPTIONS,
  async (context) => {
    const installation = await openFakeInstallation('demo');
    const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
    context.after(async () => {
      await page.close();
      await installation.close();
    });
    await page.goto(installation.adminUrl);
    await page.waitForSelector('#failed:text-is("500")');
    assert.ok(((await page.textContent('#explanation-text')) ?? '').length > 2000);
    assert.equal(await page.textContent('#level'), 'Healthy');
    assert.equal(await page.locator('#log li:not([data-code=BLOCKED])').count(), 0);
    const { height = 0 } = (await page.locator('#client-problem').boundingBox()) ?? {};
    assert.ok(height > 0 && height < 30, `${height} px`);
    const last = (await page.locator('#mysql-2').boundingBox()) ?? assert.fail();
    assert.ok(last.y + last.height < 700, JSON.stringify(last));
    assert.deepEqual(await overlapsOn(page), []);
  },
);
