import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { delimiter, join } from 'node:path';
import { type Browser, chromium, type Page } from 'playwright-core';

const NAMES = ['chromium', 'chromium-browser', 'google-chrome-stable', 'google-chrome'];

/** The skip reason for browser tests. */
const NO_BROWSER =
  `There is no Chromium: install it (${NAMES.join(', ')} on PATH), or name ` +
  'it with HOLDFAST_CHROMIUM.';

/** Returns the path of the Chromium executable, or undefined if none is installed. */
function findChromium(): string | undefined {
  const named = process.env['HOLDFAST_CHROMIUM'];
  if (named !== undefined && named !== '') return named;
  const directories = (process.env['PATH'] ?? '').split(delimiter);
  return NAMES.flatMap((name) => directories.map((directory) => join(directory, name))).find(
    (path) => existsSync(path),
  );
}

/** The `skip` option of a test that needs a browser. */
export const NEEDS_BROWSER: string | false = findChromium() === undefined && NO_BROWSER;

/** Saves a screenshot in the directory that `HOLDFAST_SCREENSHOTS` names, if it is set. */
export async function saveScreenshot(page: Page, name: string, fullPage = false): Promise<void> {
  const directory = process.env['HOLDFAST_SCREENSHOTS'];
  if (directory !== undefined)
    await page.screenshot({ path: join(directory, `${name}.png`), fullPage });
}

/**
 * Launches headless Chromium.
 * @throws Error if Chromium is not installed
 */
export async function openBrowser(): Promise<Browser> {
  const executablePath = findChromium();
  if (executablePath === undefined) throw new Error(NO_BROWSER);
  // Chromium's sandbox does not run as root. The tests open only this project's pages.
  const args = process.getuid?.() === 0 ? ['--no-sandbox'] : [];
  return await chromium.launch({ executablePath, args });
}

/** Opens a tab with animations disabled, which leaves more CPU time for the stack. */
export async function openPage(browser: Browser, timeoutMs = 60_000): Promise<Page> {
  const viewport = { width: 1440, height: 900 };
  const page = await browser.newPage({ viewport, reducedMotion: 'reduce' });
  page.setDefaultTimeout(timeoutMs);
  return page;
}

const AXE = createRequire(import.meta.url).resolve('axe-core/axe.min.js');
const VIOLATIONS = `axe.run().then(({ violations }) =>
  violations.map(({ id, nodes }) => id + ': ' + nodes[0].target + nodes[0].failureSummary))`;

/** A phone in light mode and a desktop in dark mode. */
export const SCREENS = [
  { viewport: { width: 390, height: 844 }, colorScheme: 'light' },
  { viewport: { width: 1440, height: 844 }, colorScheme: 'dark' },
] as const;

/**
 * Opens the action menu of a component's card with the keyboard, and runs the axe accessibility
 * checks.
 */
export async function assertAccessible(page: Page, card: string): Promise<void> {
  await page.focus(`#${card}`);
  await page.keyboard.press('Enter');
  await page.waitForSelector('#actions-facts dd');
  assert.equal(await page.evaluate('document.activeElement.dataset.do'), 'kill');
  await assertNoViolations(page);
}

/** Runs the axe accessibility checks. The page needs `bypassCSP`, and is not redrawn afterward. */
export async function assertNoViolations(page: Page): Promise<void> {
  // Mark the page as hidden, which stops the dashboard from redrawing. axe needs a layout that is
  // stable over many frames.
  await page.evaluate("void Object.defineProperty(document, 'hidden', { value: true })");
  await page.addScriptTag({ content: readFileSync(AXE, 'utf8') });
  assert.deepEqual(await page.evaluate(VIOLATIONS), []);
}
