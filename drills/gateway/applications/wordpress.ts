import { randomUUID } from 'node:crypto';
import { cpSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { realpath } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Problem } from '../../../common/errors/problem.ts';
import { LOOPBACK } from '../../../common/names.ts';
import { freePorts } from '../../harness/ports.ts';
import type { Clients, Reports, Stage } from '../../scenario.ts';
import { Child } from '../child.ts';
import { createDatabase, variablesOf, type Account } from '../database.ts';
import { runClients } from '../journal.ts';
import { requireToolchains } from '../toolchains.ts';
import { Browser, VISITORS, visitorsOf, type Site } from './visitors.ts';

/**
 * A wp-config.php that disables outbound requests and automatic updates. It sets `$locale` so that
 * WordPress does not read the locale from the database. A lost connection during that read would
 * cause endless retries, because the error page reads the locale again.
 */
const CONFIG = `<?php
define('DB_HOST', file_get_contents(__DIR__ . '/db-host'));
define('DB_NAME', getenv('DB_NAME'));
define('DB_USER', getenv('DB_USER'));
define('DB_PASSWORD', getenv('DB_PASSWORD'));
define('DB_CHARSET', 'utf8mb4');
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('DISABLE_WP_CRON', true);
define('AUTOMATIC_UPDATER_DISABLED', true);
$table_prefix = 'wp_';
$locale = 'en_US';
require_once ABSPATH . 'wp-settings.php';
`;

const POSTS = '/?rest_route=/wp/v2/posts';

/**
 * Finds the installed WordPress.
 * @returns its directory
 * @throws Problem if WordPress or PHP is missing
 */
export async function findWordpress(): Promise<string> {
  const check = "exit(extension_loaded('mysqli') && extension_loaded('openssl') ? 0 : 1);";
  await requireToolchains([['PHP with mysqli and openssl (php)', ['php', '-r', check]]]);
  const directory = process.env['HOLDFAST_WORDPRESS_DIR'] ?? '/usr/share/wordpress';
  if (existsSync(join(directory, 'wp-settings.php'))) return await realpath(directory);
  throw new Problem(
    `This drill requires WordPress, which is not in ${directory}. Install Debian's package ` +
      'wordpress, or set HOLDFAST_WORDPRESS_DIR to an unpacked release.',
    { code: 'PROGRAM_MISSING' },
  );
}

/** Runs the web installer, and logs in. @returns the nonce for the REST API */
async function install(browser: Browser): Promise<string> {
  const user = 'drill';
  const password = randomUUID();
  const page = await browser.request('/wp-admin/install.php?step=2', 200, {
    weblog_title: 'Drill',
    user_name: user,
    admin_password: password,
    admin_password2: password,
    admin_email: 'drill@example.com',
  });
  const error = /WordPress database error.*/.exec(page)?.[0];
  if (error !== undefined) throw new Error(`Installing WordPress failed: ${error}`);
  await browser.request('/wp-login.php', 302, { log: user, pwd: password });
  return await browser.request('/wp-admin/admin-ajax.php?action=rest-nonce', 200);
}

interface Wordpress extends Site {
  /** Changes the database server of later requests. */
  readonly connectTo: (host: string, port: number) => void;
}

/** Serves a copy of WordPress with PHP's built-in server, and installs it. */
export async function serveWordpress(
  account: Account,
  resources: AsyncDisposableStack,
  signal: AbortSignal,
): Promise<Wordpress> {
  const cwd = mkdtempSync(join(tmpdir(), 'holdfast-wordpress-'));
  resources.defer(() => rmSync(cwd, { recursive: true, force: true }));
  // Do not copy these paths. They may be symlinks into a real WordPress site, and wp-content may
  // hold that site's plugins.
  const filter = (path: string): boolean => !/\/(wp-config\.php|\.htaccess|wp-content)$/.test(path);
  cpSync(await findWordpress(), cwd, { recursive: true, filter });
  writeFileSync(join(cwd, 'wp-config.php'), CONFIG);
  const connectTo = (host: string, port: number): void =>
    writeFileSync(join(cwd, 'db-host'), `${host}:${port}`);
  connectTo(account.host, account.port);

  const address = `${LOOPBACK}:${(await freePorts(1))[0]}`;
  const settings = ['sendmail_path=true', 'opcache.enable_cli=1', 'max_execution_time=0'];
  const argv = ['php', ...settings.flatMap((one) => ['-d', one]), '-S', address];
  // Add a spare worker, because the installer sends a request to its own site.
  const env = { ...variablesOf(account), PHP_CLI_SERVER_WORKERS: String(VISITORS + 1) };
  const browser = new Browser(`http://${address}`, resources.use(new Child({ argv, env, cwd })));
  await browser.waitForServer({ signal }, '/wp-admin/install.php');
  const _wpnonce = await install(browser);

  return {
    connectTo,
    write: async (title) => {
      const form = { title, content: title, status: 'publish', _wpnonce };
      return (JSON.parse(await browser.request(POSTS, 201, form)) as { id: number }).id;
    },
    read: (title) => {
      const query = new URLSearchParams({ search: `"${title}"`, _fields: 'title' });
      return browser.request(`${POSTS}&${query.toString()}`, 200);
    },
  };
}

/** Installs WordPress through the gateway, and starts HTTP clients that publish and read posts. */
export async function startWordpress(stage: Stage, reports: Reports): Promise<Clients> {
  const account = await createDatabase(stage);
  await using resources = new AsyncDisposableStack();
  stage.note('Installing WordPress through the gateway …');
  const clients = visitorsOf(await serveWordpress(account, resources, stage.signal));
  const finalRows = `SELECT ID AS id, post_title AS name, 1 AS value FROM ${account.database}.wp_posts
    WHERE post_type = 'post' AND post_title LIKE 'visitor-%'`;
  return runClients(stage, reports, { clients, finalRows, resources: resources.move() });
}
