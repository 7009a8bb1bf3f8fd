import assert from 'node:assert/strict';
import { TestStack } from '../testing/harness/test-stack.ts';
import { slowTest } from '../testing/tiers.ts';
import { connectApplication } from './testing/application.ts';
import { openBrowser, openPage, NEEDS_BROWSER, saveScreenshot } from './testing/browser.ts';
import { overlapsOn } from './testing/overlaps.ts';

const OPTIONS = { timeout: 280_000, skip: NEEDS_BROWSER };

slowTest(
  'without the web stack, the dashboard shows how many gateway sessions were resumed, replayed or failed in a failover',
  OPTIONS,
  async (context) => {
    const stack = await TestStack.start('--set', 'databaseOnly=true');
    context.after(() => stack.discard());
    const browser = await openBrowser();
    context.after(() => browser.close());
    const page = await openPage(browser);
    const [reader, writer, unlucky, locker] = await connectApplication(stack, 4);
    assert.ok(reader && writer && unlucky && locker);
    await writer.query('BEGIN');
    await writer.query('INSERT INTO orders VALUES (1)');
    await unlucky.query('BEGIN');
    await unlucky.query('SELECT UUID() FROM (SELECT COUNT(*) FROM orders) AS counted');
    await locker.query("DO GET_LOCK('job', 0)");

    await page.goto(stack.dashboardLink);
    await page.waitForSelector('[data-figure=connections]:text-is("4")');
    assert.equal(
      await page.textContent('#endpoint'),
      `127.0.0.1:${(await stack.status()).gateway?.port}`,
    );
    await page.waitForSelector('#verdict[data-level=healthy]');
    assert.equal(await page.isVisible('#clients'), false);

    // The primary is lost while this statement runs, so it is held and sent again.
    const held = reader.query('SELECT SLEEP(5) AS interrupted');
    await page.evaluate("document.querySelector('[data-scenario=primary-kill]').click()");
    assert.deepEqual((await held)[0], [{ interrupted: 0 }]);
    await page.waitForSelector('#log [data-code=FAILOVER]:has-text("1 aborted, 1 closed")');
    await page.waitForSelector('[data-figure=errors]:text-is("2")');
    await page.waitForSelector('[data-figure=held]:text-is("1")');
    await page.waitForSelector('[data-figure=resume]:text-is("1")');
    await page.waitForSelector('[data-figure=replay]:text-is("1")');
    await writer.query('COMMIT');
    await assert.rejects(unlucky.query('INSERT INTO orders VALUES (2)'), { errno: 1213 });
    assert.deepEqual((await reader.query('SELECT id FROM orders'))[0], [{ id: 1 }]);
    await saveScreenshot(page, 'database-only');
    assert.deepEqual(await overlapsOn(page), []);

    const gateways = (await stack.status()).processes.filter(({ kind }) => kind === 'gateway');
    const pages = await Promise.all(
      gateways.map(async ({ port }) => (await fetch(`http://127.0.0.1:${port}/metrics`)).text()),
    );
    assert.deepEqual(
      pages
        .join('')
        .match(/\w+\{reason="\w+"\} [1-9]\d*/g)
        ?.toSorted(),
      [
        'holdfast_gateway_aborted_transactions_total{reason="replay_differed"} 1',
        'holdfast_gateway_closed_connections_total{reason="session_state"} 1',
      ],
    );

    await page.click('#gateway-0');
    await page.waitForSelector('#actions-facts dt:text("process")');
    await page.click('#actions [data-do=kill]');
    await page.waitForSelector('#log [data-code=PROCESS_RESTARTED]:has-text("gateway-0")');
    assert.notEqual((await stack.processNamed('gateway-0')).pid, gateways[0]?.pid);
    assert.equal(await page.textContent('[data-figure=errors]'), '2');
    assert.equal(await page.textContent('#client-problem'), '');
  },
);
