import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { stateOf } from '../common/system/processes.ts';
import { TestStack } from '../testing/harness/test-stack.ts';
import { openBrowser, openPage, NEEDS_BROWSER, saveScreenshot } from './testing/browser.ts';

function missing(): string | false {
  if (NEEDS_BROWSER) return NEEDS_BROWSER;
  return spawnSync('unshare', ['-Urnm', 'true']).status !== 0 && 'User namespaces are unavailable.';
}

const options = { timeout: 175_000, skip: missing() };
test(
  "the dashboard's buttons pause and resume the nginx that holds the virtual IP",
  options,
  async (context) => {
    const stack = await TestStack.start('--set', 'edge.virtualIp.enabled=true');
    context.after(() => stack.stop());
    const browser = await openBrowser();
    context.after(() => browser.close());
    const page = await openPage(browser);
    const holds = (name: string) => page.waitForSelector(`#${name} b:text("198.51.100.200")`);
    const states = async (): Promise<string[]> => {
      const pair = await Promise.all(['nginx-0', 'keepalived-0'].map(stack.processNamed));
      return pair.map(({ pid }) => stateOf(pid ?? 0));
    };
    await page.goto(stack.dashboardLink);
    await page.waitForSelector('#twice-of:has-text("all rows verified")');
    await holds('nginx-0');

    await page.click('#edge-pause');
    await holds('nginx-1');
    await page.waitForSelector('#facts li:has-text("held by nginx-1")');
    assert.deepEqual(await states(), ['stopped', 'stopped']);
    await saveScreenshot(page, 'paused', true);

    await page.click('#edge-resume');
    await page.waitForSelector('#nginx-0[data-level=healthy][data-fault=""]');
    await holds('nginx-0');
    assert.deepEqual(await states(), ['runs', 'runs']);
    const figures = await page.locator('#failed, #lost, #twice').allTextContents();
    const log = await page.innerText('#log');
    context.diagnostic(`${await page.textContent('#failed-of')}\n${log}`);
    assert.deepEqual(figures, ['0', '0', '0'], log);
  },
);
