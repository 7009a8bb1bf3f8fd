import assert from 'node:assert/strict';
import { appendFileSync } from 'node:fs';
import { after, before, test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Browser, Page } from 'playwright-core';
import { ALIVE_LOCK, LEASE_TABLE } from '../common/names.ts';
import { commandLine, stateOf } from '../common/system/processes.ts';
import { untilPrinted } from '../drills/harness/cli.ts';
import { freePorts } from '../drills/harness/ports.ts';
import { waitFor } from '../drills/harness/wait.ts';
import { Link } from '../platform/local/links/link.ts';
import { pathsIn } from '../platform/local/stack/layout.ts';
import { startLoad } from '../service/testing/load.ts';
import { set, TestStack } from '../testing/harness/test-stack.ts';
import { slowTest } from '../testing/tiers.ts';
import type { Fault, Scenario } from './protocol.ts';
import { assertAgreement } from './testing/agreement.ts';
import { connectApplication } from './testing/application.ts';
import {
  assertAccessible,
  assertNoViolations,
  openBrowser,
  openPage,
  SCREENS,
  NEEDS_BROWSER,
  saveScreenshot,
} from './testing/browser.ts';
import { assertOnlyForKey } from './testing/canary.ts';
import { press as pressOn, runEpisodes } from './testing/episodes.ts';
import { overlapsOn } from './testing/overlaps.ts';
import { assertRefusesEverything } from './testing/read-only.ts';
import { Visitor } from './testing/visitor.ts';

const OPTIONS = { timeout: 170_000, skip: NEEDS_BROWSER };

let stack: TestStack;
let browser: Browser;
let page: Page;

before(async () => {
  if (OPTIONS.skip !== false) return;
  // `--links` routes connections through proxies, so that components can be partitioned.
  [stack, browser] = await Promise.all([TestStack.start('--links'), openBrowser()]);
  page = await openPage(browser);
});

after(async () => {
  await browser?.close();
  await stack?.kill();
});

const textOf = async (id: string): Promise<string> => (await page.textContent(`#${id}`)) ?? '';
const titled = (words: string, on = page): Promise<unknown> =>
  on.waitForSelector(`#headline:has-text("${words}")`);
/** Waits until the stack is healthy, and the page says so. */
const allUp = (): Promise<void> => assertAgreement(stack, page, /^Healthy/);
const pidOf = async (part: string): Promise<number> => (await stack.processNamed(part)).pid ?? 0;

/** Opens the dashboard in the shared tab, unless it is open, and waits for its test load. */
async function openDashboard(): Promise<void> {
  if (page.url() === stack.dashboardUrl) return;
  await page.goto(stack.dashboardLink);
  await page.waitForSelector('#twice-of:has-text("all rows verified")');
}

/** Asserts that no request failed, and that no write was lost or duplicated. */
async function allIsRight(): Promise<void> {
  const figures = [await textOf('failed'), await textOf('lost'), await textOf('twice')];
  assert.deepEqual(figures, ['0', '0', '0']);
}

/** Returns the first component with the given kind and role, such as `mysql` and `replica`. */
async function partIn(kind: string, role: string): Promise<string> {
  const card = page.locator(`.part[id^=${kind}][data-level=healthy][data-role=${role}]`).first();
  return (await card.getAttribute('id')) ?? '';
}

async function press(part: string, action: Fault | 'back'): Promise<void> {
  await pressOn(page, part, action);
  if (action === 'back') await page.waitForSelector(`#${part}[data-fault=""]`);
}

const takeover = (from: string): Promise<unknown> =>
  page.waitForSelector(`#failover-of:has-text("${from} →")`);

async function startScenario(scenario: Scenario): Promise<void> {
  const [response] = await Promise.all([
    page.waitForResponse('**/command'),
    page.click(`[data-scenario=${scenario}]`),
  ]);
  assert.equal(response.status(), 204);
}

test(
  'redirects browsers from the service root to the dashboard without its key, but not API clients',
  OPTIONS,
  async () => {
    await page.goto(stack.url);
    assert.equal(page.url(), stack.dashboardUrl);
    await page.waitForSelector('.part[data-role=primary]');
    await page.waitForSelector('#cluster:has-text("primary mysql-")');
    await page.waitForSelector('#no-key:has-text("npx holdfast dashboard")');
    assert.equal(await page.locator('button:not(.part):visible, .load:visible').count(), 0);
    assert.equal(await textOf('rate'), 'test load is off');
    await saveScreenshot(page, 'no-key');
    const { pid, processes } = await stack.status();
    const commands = [pid, ...processes.map((one) => one.pid ?? pid)].map(commandLine).join();
    assert.ok(!commands.includes(stack.dashboardLink.split('#key=')[1] ?? ''));
    await page.goto('about:blank');
    const program = await fetch(`${stack.url}/`, { redirect: 'manual' });
    const [type] = program.headers.get('content-type')?.split(';') ?? [];
    assert.deepEqual([program.status, type], [404, 'application/problem+json']);
    const headers = { accept: 'text/html' };
    const api = await fetch(`${stack.url}/api/property`, { redirect: 'manual', headers });
    assert.equal(api.status, 200);
  },
);

test('killing the primary from the dashboard causes no client errors', OPTIONS, async (context) => {
  await openDashboard();
  await page.waitForSelector('#twice-of:has-text("all rows verified")');
  const { operator: before } = await stack.status();
  const [application] = await connectApplication(stack, 1);
  context.after(() => application?.destroy());
  await application?.query('BEGIN');
  await application?.query('INSERT INTO orders VALUES (1)');
  const endLoad = startLoad([stack.url], { writers: 3, readers: 2 });
  await startScenario('primary-kill');
  await takeover(before?.primary ?? '');
  const { acknowledged, failures, reads } = await endLoad();
  const { operator: now } = await stack.status();
  assert.notEqual(now?.primary, before?.primary);
  await allIsRight();
  assert.deepEqual(failures, []);
  assert.ok(acknowledged.length > 0 && reads > 0);
  const sql = "SELECT address FROM holdfast.property WHERE address LIKE 'load %'";
  const rows = await stack.query(sql, now?.primary ?? '');
  assert.deepEqual(rows.toSorted(), acknowledged.toSorted(), 'each write was done once');
  await page.waitForSelector('[data-figure=replay]:text-is("1")');

  // The status, the figure, the event, the panel and a second viewer have the same duration.
  const [, duration] = /^last failover .*, (\S+ s)$/m.exec(await stack.output('status')) ?? [];
  assert.equal(await textOf('failover-duration'), duration);
  await page.waitForSelector(`#log [data-code=FAILOVER]:has-text("duration: ${duration}")`);
  await page.locator('#failovers').scrollIntoViewIfNeeded();
  await page.waitForSelector(`#failovers td:text-is("${duration}")`);
  const second = await Visitor.at(stack.dashboardUrl);
  context.after(() => second.leave());
  await second.shows('the duration', (view) => view.lastFailover?.duration === duration, 20_000);
});

test(
  'nginx, web, Redis, Sentinel, gateway and operator processes recover after being killed from the dashboard',
  OPTIONS,
  async () => {
    await openDashboard();
    await allUp();
    const redis = await partIn('redis', 'replica');
    const killed = new Map<string, number>();
    for (const name of ['nginx-0', 'web-0', redis, 'sentinel-0', 'gateway-0', 'operator']) {
      const pid = await pidOf(name);
      assert.notEqual(pid, 0);
      killed.set(name, pid);
      await press(name, 'kill');
      await waitFor(`the end of ${name}`, async () => stateOf(pid) === 'gone');
    }
    await allUp();
    for (const [name, pid] of killed) assert.notEqual(await pidOf(name), pid, name);
    await allIsRight();
  },
);

slowTest('components can be frozen from the dashboard, and recover', OPTIONS, async () => {
  await openDashboard();
  await allUp();
  const redis = await partIn('redis', 'replica');
  for (const name of [redis, 'sentinel-1']) {
    const pid = await pidOf(name);
    await press(name, 'freeze');
    assert.equal(stateOf(pid), 'stopped');
    await press(name, 'back');
    assert.deepEqual([stateOf(pid), await pidOf(name)], ['runs', pid]);
  }
  // These four components recover from a freeze by themselves: the supervisor restarts an HTTP
  // server that does not respond for two seconds.
  for (const name of ['web-1', 'operator', 'nginx-1', 'gateway-1']) await press(name, 'freeze');
  await allUp();
  await allIsRight();
});

slowTest(
  'the isolate button partitions a component without stopping its process',
  OPTIONS,
  async () => {
    await openDashboard();
    await allUp();
    const primary = await partIn('mysql', 'primary');
    for (const name of ['web-0', 'operator', primary]) {
      const pid = await pidOf(name);
      await press(name, 'cut');
      if (name === primary) await takeover(primary);
      assert.deepEqual([stateOf(pid), await pidOf(name)], ['runs', pid]);
      await press(name, 'back');
    }
    assert.notEqual((await stack.status()).operator?.primary, primary);
    await allIsRight();
  },
);

slowTest(
  'the scenario buttons freeze the primary, kill the Redis master, kill one process per layer, and inject a random fault',
  OPTIONS,
  async () => {
    await openDashboard();
    await allUp();
    const frozen = await partIn('mysql', 'primary');
    await startScenario('primary-freeze');
    await takeover(frozen);
    assert.equal(stateOf(await pidOf(frozen)), 'stopped');
    await page.click('#help button');
    await allUp();

    const master = await partIn('redis', 'master');
    const pid = await pidOf(master);
    await startScenario('master-kill');
    await waitFor('the restart', async () => ![0, pid].includes(await pidOf(master)));
    await allUp();
    assert.notEqual(await pidOf(master), pid);
    assert.notEqual(await partIn('redis', 'master'), '');

    const before = new Map((await stack.status()).processes.map(({ name, pid }) => [name, pid]));
    const primary = await stack.primary();
    await startScenario('one-of-everything');
    await takeover(primary);
    await allUp();
    const { processes } = await stack.status();
    const changed = processes.filter(({ name, pid }) => before.get(name) !== pid);
    const kinds = new Set<string>(changed.map(({ kind }) => kind));
    // Check that a process of each targeted kind was restarted. Allow additional restarts, which
    // the supervisor may perform on a busy machine.
    for (const kind of ['mysql', 'nginx', 'redis', 'web']) assert.ok(kinds.has(kind), kind);

    await startScenario('surprise');
    // Some faults end by themselves, and the others have a recovery button.
    const recover = "document.querySelector('#help button')?.click()";
    const isWell = async (): Promise<boolean> => {
      await sleep(3000);
      await page.evaluate(recover);
      return (await textOf('level')) === 'Healthy' && (await textOf('help')) === '';
    };
    await waitFor('the recovery', isWell, 90_000);
    await allUp();
    await allIsRight();
  },
);

test(
  'the dashboard keeps working and counts no failures when both nginx processes are killed',
  OPTIONS,
  async () => {
    await openDashboard();
    for (const name of ['nginx-0', 'nginx-1']) await press(name, 'kill');
    await allUp();
    await allIsRight();
  },
);

test(
  'the dashboard reports an interrupted event stream, and reconnects',
  OPTIONS,
  async (context) => {
    const [port = 0] = await freePorts(1);
    const link = await Link.open(port, Number(new URL(stack.dashboardUrl).port));
    const far = await browser.newPage();
    context.after(async () => {
      await far.close();
      await link.close();
    });
    await far.goto(`http://127.0.0.1:${port}/${new URL(stack.dashboardLink).hash}`);
    await titled('primary mysql-', far);
    await far.waitForSelector('#timeline .area');
    link.cut();
    await titled('no connection since', far);
    assert.equal(await far.textContent('#level'), 'Unknown');
    assert.equal(await far.isVisible('#mysql-0'), false);
    // Make the gap in the timeline wide enough for its "no data" label.
    await sleep(2000);
    link.mend();
    await titled('primary mysql-', far);
    await far.waitForSelector('#timeline text:has-text("no data")');
  },
);

test(
  'the dashboard server returns 403 for a command that has no key or comes from another origin',
  OPTIONS,
  async () => {
    const dashboardResponse = await fetch(stack.dashboardUrl);
    assert.match(
      dashboardResponse.headers.get('content-security-policy') ?? '',
      /frame-ancestors 'none'/,
    );
    const key = stack.dashboardLink.split('#key=')[1] ?? '';
    const body = JSON.stringify({ do: 'load', load: 'gentle' });
    const submit = async (headers: Record<string, string>): Promise<number> =>
      (await fetch(`${stack.dashboardUrl}command`, { method: 'POST', headers, body })).status;
    assert.equal(await submit({ 'x-holdfast-key': key }), 204);
    assert.equal(await submit({}), 403);
    assert.equal(await submit({ 'x-holdfast-key': key, origin: 'https://evil.example' }), 403);
  },
);

test("turning off the dashboard's test load deletes all rows that it wrote", OPTIONS, async () => {
  await openDashboard();
  await page.click('.load label:has-text("off")');
  await page.waitForSelector('#twice-of:has-text("no rows to verify")');
  await allIsRight();
});

test(
  'the dashboard is usable by keyboard, on a phone and in dark mode',
  OPTIONS,
  async (context) => {
    // Unload the shared tab, because two open dashboards would slow each other down.
    await page.goto('about:blank');
    for (const screen of SCREENS) {
      const one = await browser.newPage({ ...screen, reducedMotion: 'reduce', bypassCSP: true });
      context.after(() => one.close());
      let bytes = 0;
      one.on('response', (response) => {
        bytes += Number(response.headers()['content-length'] ?? 0);
      });
      await one.goto(stack.dashboardLink);
      await one.waitForSelector('#mysql-0[data-level=healthy]');
      await assertAccessible(one, 'sentinel-2');
      await one.keyboard.press('Escape');
      assert.equal(await one.evaluate('document.activeElement.id'), 'sentinel-2');
      assert.equal(
        await one.evaluate('document.documentElement.scrollWidth'),
        screen.viewport.width,
      );
      assert.equal(await one.evaluate('document.getAnimations().length'), 0);
      assert.ok(bytes > 0 && bytes < 60_000, `${bytes} bytes`);
      context.diagnostic(`${bytes} bytes over the wire`);
    }
  },
);

/** Compares the page with the status through generated sequences of faults, under the test load. */
async function compareWithStatus(context: TestContext, seeds: readonly number[]): Promise<void> {
  await page.goto(stack.dashboardLink);
  await page.click('.load label:has-text("gentle")');
  for (const seed of seeds)
    await runEpisodes({ stack, page }, seed, (text) => context.diagnostic(text));
  assert.deepEqual([await textOf('lost'), await textOf('twice')], ['0', '0']);
}

test(
  'through faults, a pause and switchovers, the page agrees with holdfast status',
  OPTIONS,
  (context) => compareWithStatus(context, [1]),
);

slowTest(
  'the page agrees with holdfast status through long sequences',
  { ...OPTIONS, timeout: 900_000 },
  (context) => compareWithStatus(context, [2, 3, 4, 5, 6, 7]),
);

const adminUrlIn = (output: string): string =>
  /http:\S+#key=\S+/.exec(output)?.[0] ?? assert.fail(output);

/** The primary's transactions and all PIDs, which change with any write or fault. */
async function footprint(): Promise<unknown> {
  const { processes } = await stack.status();
  const pids = processes.map(({ name, pid }) => `${name} ${pid} ${stateOf(pid ?? 0)}`);
  return [await stack.query('SELECT @@global.gtid_executed'), pids];
}

/** Blocks writes with a lock, and puts `canary` into an account, a table, a statement and a log. */
async function plantCanary(): Promise<void> {
  const uri = await stack.output('database', 'create', 'canary');
  const [holder, waiter] = [await stack.logIn({ uri }), await stack.logIn({ uri })];
  await holder.query('CREATE TABLE canary_table (id INT PRIMARY KEY)');
  await holder.query('LOCK TABLES canary_table READ');
  void waiter
    .query("INSERT INTO canary_table VALUES (LENGTH('canary_text'))")
    .catch(() => undefined);
}

async function assertCanaryOnlyForKey(link: string): Promise<void> {
  await stack.until('the blocker', ({ operator }) => operator?.situation === 'blocked');
  appendFileSync(pathsIn(stack.dataDir).log('mysql-0'), 'canary_line\n');
  await assertOnlyForKey(link, [
    /canary@127/,
    /canary\.canary_table/,
    /canary_text/,
    /canary_line/,
  ]);
}

test(
  'a canary reaches only viewers with the key, and a read-only dashboard reports a stop, shows the history and sessions, and changes nothing',
  OPTIONS,
  async (context) => {
    await page.goto('about:blank');
    const command = stack.holdfast('dashboard', '--read-only');
    context.after(() => command.child.kill('SIGKILL'));
    await Promise.all([untilPrinted(command, /Press Ctrl-C/), plantCanary()]);
    const readOnlyLink = adminUrlIn(command.output());
    await Promise.all([stack.dashboardLink, readOnlyLink].map(assertCanaryOnlyForKey));
    await page.goto(readOnlyLink);
    await assertAgreement(stack, page, /^Critical \/ blocked.*canary_table/);
    await saveScreenshot(page, 'blocked');
    const epoch = (await stack.status()).operator?.epoch ?? 0;

    await stack.stop();
    await page.waitForSelector('#state:text-is("not running")');
    assert.equal(await textOf('level'), 'Stopped');
    assert.equal(await page.locator('.part:visible').count(), 0);
    await saveScreenshot(page, 'stopped');
    await page.goto('about:blank');
    await stack.start(...set('local.dashboard=read-only'));
    await stack.healthy();

    const uri = await stack.output('database', 'create', 'audit');
    const [holder, waiter] = [await stack.logIn({ uri }), await stack.logIn({ uri })];
    context.after(() => stack.disconnect());
    await holder.query("SELECT GET_LOCK('report', 0)");
    void waiter.query("SELECT GET_LOCK('report', 600), '<b>bold</b>'").catch(() => undefined);
    // After a restart, the gateways replace their old leases, which are writes of their own.
    const leases = `SELECT IS_FREE_LOCK(CONCAT('${ALIVE_LOCK}', process)) FROM ${LEASE_TABLE}`;
    await waitFor(
      'only live leases',
      async () => /^0+$/.test((await stack.query(leases)).join('')),
      60_000,
      250,
    );
    const before = await footprint();

    // The dashboards of `holdfast dashboard --read-only` and of `holdfast start`.
    const links = [readOnlyLink, adminUrlIn(await stack.output('dashboard'))];
    assert.equal(links[1], stack.dashboardLink);
    for (const link of links) {
      const admin = await Visitor.at(link);
      context.after(() => admin.leave());
      await admin.shows('the processes', ({ parts }) => parts.length > 0, 60_000);
      await assertRefusesEverything(admin);
      assert.match(await (await admin.request('GET', 'sessions')).text(), /audit on audit/);
    }

    const one = await browser.newPage({ ...SCREENS[1], reducedMotion: 'reduce', bypassCSP: true });
    context.after(() => one.close());
    await one.goto(links[1] ?? '');
    await one.waitForSelector('#verdict[data-level=healthy]');
    assert.equal(await one.textContent('#rate'), 'read-only');
    await one.click('#mysql-0');
    await one.waitForSelector('#actions-facts dd');
    assert.equal(await one.locator('button:not(.part):visible, .load:visible').count(), 0);
    await one.keyboard.press('Escape');
    await one.click('#sessions summary');
    await one.waitForSelector('#sessions tr:has-text("blocks 1 session"):has-text("is closed")');
    await one.waitForSelector('#sessions tr:has-text("waits for thread"):has-text("<b>bold</b>")');
    await one.locator('#failovers').scrollIntoViewIfNeeded();
    for (let number = 2; number <= epoch; number += 1)
      await one.waitForSelector(`#failovers small:text-is("epoch ${number}")`);
    assert.deepEqual(await overlapsOn(one), []);
    await saveScreenshot(one, 'read-only', true);
    await assertNoViolations(one);

    assert.deepEqual(await footprint(), before);
    command.child.kill('SIGINT');
    assert.equal((await command.ended).code, 0);
  },
);
