import { join } from 'node:path';
import type { Connection } from 'mysql2/promise';
import { DEFAULT_BACKUPS } from '../../drills/harness/cli.ts';
import { TestStack } from '../../testing/harness/test-stack.ts';
import { connectApplication } from './application.ts';
import { openBrowser } from './browser.ts';

/** `npm run screenshot` captures the dashboard during a failover for the README. */
const FILE = join(import.meta.dirname, '../../docs/dashboard.png');
/** How long traffic must run to fill the timeline. */
const BEFORE_MS = 36_000;

/**
 * Keeps querying through the gateway, so that the screenshot shows statements waiting during the
 * failover.
 */
async function useUntilClosed(connection: Connection): Promise<void> {
  try {
    for (;;) await connection.query('SELECT COUNT(*), SLEEP(0.2) FROM orders');
  } catch {
    connection.destroy();
  }
}

const stack = await TestStack.create({ env: DEFAULT_BACKUPS });
const [browser] = await Promise.all([openBrowser(), stack.start()]);
try {
  const viewport = { width: 1440, height: 900 };
  const page = await browser.newPage({ viewport, colorScheme: 'light' });
  const connections = await connectApplication(stack, 8);
  for (const connection of connections) void useUntilClosed(connection);
  await page.goto(stack.dashboardLink);
  await page.waitForTimeout(BEFORE_MS);
  await page.click('[data-scenario=primary-kill]');
  await page.waitForSelector('#log [data-code=FAILOVER]');
  await page.waitForTimeout(1200);
  await page.screenshot({ path: FILE });
  process.stdout.write(`${FILE}\n`);
} finally {
  await browser.close();
  await stack.stop();
}
