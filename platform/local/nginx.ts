import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { diskProblem } from '../../common/errors/problem.ts';
import { nginxConf } from '../../common/servers/nginx/conf.ts';
import { LEAVING } from '../../common/servers/nginx/health.ts';
import type { NginxSettings } from '../../common/servers/nginx/settings.ts';
import { WATCHDOG_SCRIPT } from '../../common/servers/nginx/watchdog.ts';
import { signalProcess } from '../../common/system/processes.ts';
import { argvOf, type Program } from '../../common/system/run.ts';
import { removeNestedCache } from '../../common/upgrades/nginx-cache.ts';

/**
 * Makes the nginx worker run as root if this process does, because another user might be unable to
 * read nginx's directory.
 */
export const workerUser = (): { readonly user?: string } =>
  process.getuid?.() === 0 ? { user: 'root' } : {};

/**
 * Matches the name of the marker file whose existence makes nginx close keep-alive connections.
 * Each generated nginx configuration uses a new file name. During a reload, the marker therefore
 * affects only the worker with the old configuration.
 */
const DRAIN_FILE = /draining-[0-9a-f]{16}/;

/** How long active clients get to receive `Connection: close`, in milliseconds. */
const DRAIN_MS = 1500;

/**
 * How long to wait after SIGHUP. nginx retires the old worker 100 ms after it has started the new
 * one.
 */
const RELOAD_MS = 300;

/**
 * Writes the settings of one nginx into its directory.
 * @returns program and arguments
 * @throws Problem when the directory cannot be written
 */
export function prepareNginx(nginx: Program, settings: NginxSettings): readonly string[] {
  const { directory } = settings;
  const file = join(directory, 'nginx.conf');
  const drainFile = join(directory, `draining-${randomBytes(8).toString('hex')}`);
  try {
    mkdirSync(directory, { recursive: true, mode: 0o750 });
    removeNestedCache(directory);
    writeFileSync(file, nginxConf({ ...settings, drainFile }));
    if (settings.isWithdrawn !== true) rmSync(join(directory, LEAVING), { force: true });
  } catch (error) {
    throw diskProblem(error, 'Writing the nginx configuration', directory);
  }
  const argv = argvOf(nginx, ['-e', 'stderr', '-p', directory, '-c', file]);
  return ['/bin/sh', WATCHDOG_SCRIPT, directory, ...argv];
}

/**
 * Makes a running nginx close each connection after the next response. Call this before SIGHUP or
 * SIGQUIT. On those signals nginx closes idle keep-alive connections, which fails any request sent
 * at that moment. After the drain, only clients that stayed idle still have a keep-alive connection.
 * @param isLeaving also fails the health check, so that the virtual IP moves before the port closes
 * @returns how long to wait before the signal, in milliseconds
 */
export function startNginxDrain(directory: string, { isLeaving = false } = {}): number {
  try {
    const current = DRAIN_FILE.exec(readFileSync(join(directory, 'nginx.conf'), 'utf8'))?.[0];
    if (current === undefined) return 0;
    for (const name of readdirSync(directory))
      if (DRAIN_FILE.test(name) && name !== current) rmSync(join(directory, name), { force: true });
    writeFileSync(join(directory, current), '');
    if (isLeaving) writeFileSync(join(directory, LEAVING), '');
    return DRAIN_MS;
  } catch {
    // Skips the drain if its marker file cannot be written, because a full disk must not prevent a
    // stop or a reload.
    return 0;
  }
}

/** Runs {@link startNginxDrain}, and waits for the drain. */
export const drainNginx = (directory: string): Promise<void> => sleep(startNginxDrain(directory));

/**
 * Applies settings to a running nginx without failing a request.
 * @throws Problem when the directory cannot be written
 */
export async function reloadNginx(
  nginx: Program,
  settings: NginxSettings,
  pid: number,
): Promise<void> {
  await drainNginx(settings.directory);
  reconfigureNginx(nginx, settings, pid);
  await sleep(RELOAD_MS);
}

/**
 * Applies settings to a running nginx at once, which closes its idle connections.
 * @throws Problem when the directory cannot be written
 */
export function reconfigureNginx(nginx: Program, settings: NginxSettings, pid: number): void {
  prepareNginx(nginx, settings);
  signalProcess(pid, 'SIGHUP');
}
