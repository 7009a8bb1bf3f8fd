import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { LOOPBACK } from '../../../common/names.ts';
import { IS_CHECKOUT, ROOT } from '../../../common/paths.ts';
import { run } from '../../../common/system/run.ts';
import { freePorts } from '../../harness/ports.ts';
import type { Clients, Reports, Stage } from '../../scenario.ts';
import { Child } from '../child.ts';
import { createDatabase } from '../database.ts';
import { runClients } from '../journal.ts';
import { PYTHON, pythonPackages, requireToolchains } from '../toolchains.ts';
import { Browser, VISITORS, visitorsOf } from './visitors.ts';

const EXAMPLE = join(ROOT, IS_CHECKOUT ? '.' : '..', 'examples/django');

/**
 * Installs the example's requirements.
 * @returns the environment variables for `python3`
 * @throws Problem if Python is missing or the installation fails
 */
export async function installDjango(stage: Stage): Promise<Readonly<Record<string, string>>> {
  await requireToolchains([PYTHON]);
  const requirements = readFileSync(join(EXAMPLE, 'requirements.txt'), 'utf8');
  return await pythonPackages(stage, requirements.match(/^\w\S*/gm) ?? []);
}

/** Migrates and serves examples/django as its README does, and starts visitors. */
export async function startDjango(stage: Stage, reports: Reports): Promise<Clients> {
  const { url, database } = await createDatabase(stage);
  const python = await installDjango(stage);
  const env = { ...python, DATABASE_URL: url, DJANGO_SECRET_KEY: randomUUID() };
  stage.note('Running the migrations through the gateway …');
  await run(['python3', 'manage.py', 'migrate'], { cwd: EXAMPLE, env, signal: stage.signal });

  await using resources = new AsyncDisposableStack();
  const address = `${LOOPBACK}:${(await freePorts(1))[0]}`;
  const options = [`--bind=${address}`, `--threads=${VISITORS}`, '--keep-alive=0'];
  const argv = ['python3', '-m', 'gunicorn', ...options, 'guestbook.wsgi'];
  const server = resources.use(new Child({ argv, env, cwd: EXAMPLE }));
  const browser = new Browser(`http://${address}`, server);
  await browser.waitForServer(stage, '/');
  const form = await browser.request('/', 200);
  const csrfmiddlewaretoken = /name="csrfmiddlewaretoken" value="(\w+)"/.exec(form)?.[1] ?? '';

  const clients = visitorsOf({
    write: async (text) => void (await browser.request('/', 302, { text, csrfmiddlewaretoken })),
    read: () => browser.request('/', 200),
  });
  const finalRows = `SELECT id, text AS name, 1 AS value FROM ${database}.guestbook_entry`;
  return runClients(stage, reports, { clients, finalRows, resources: resources.move() });
}
