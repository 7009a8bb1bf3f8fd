/*
 * `holdfast start` runs a whole installation on one machine. This process is the supervisor: it
 * starts the servers, waits until they accept writes, shows their status, and stops them in order.
 * Its parts are in platform/local/:
 *
 * - stack/ has the configuration, the data directory, the process specs and the control API.
 * - supervisor/ starts, probes and restarts the processes.
 * - programs/ finds or downloads the server binaries.
 * - mysql/, redis/, gateway/ and virtual-ip/ prepare those components.
 * - shards/, databases/, upgrade/ and backup/ implement the local side of those features.
 * - links/ has the TCP proxies that simulate network partitions.
 */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Sources } from '../../../common/config/load.ts';
import type { Settings } from '../../../common/config/settings.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { quorum } from '../../../common/mysql/members.ts';
import { API_PATH, LOOPBACK } from '../../../common/names.ts';
import { builtInToken } from '../../../common/security/api-token.ts';
import { ask } from '../../../common/system/http.ts';
import {
  commandLine,
  identify,
  isAlive,
  parentOf,
  type Identity,
} from '../../../common/system/processes.ts';
import { EXIT } from '../../../common/terminal/command.ts';
import { createAtStart } from '../databases/declared.ts';
import { createDisplay, watchStart, type Display } from '../display.ts';
import { gatewayAddress } from '../gateway.ts';
import { Links } from '../links/links.ts';
import { linkPortFrom } from '../links/partitions.ts';
import { storedShards } from '../shards/paths.ts';
import { bringUp, refuseSecond } from '../stack/bring-up.ts';
import { localConfig } from '../stack/config.ts';
import { dashboardLink } from '../stack/dashboard.ts';
import { readSecrets, hasOtherSite } from '../stack/data-directory.ts';
import { pathsIn, portsFrom, COUNTS } from '../stack/layout.ts';
import { withScaledCounts } from '../stack/scaled-counts.ts';
import type { Stack } from '../stack/stack.ts';

interface StartOptions extends Sources {
  readonly data: string;
  /** Path of the worker that serves the dashboard. */
  readonly dashboard: string;
  /**
   * Routes connections through TCP proxies (links), so that the dashboard can partition processes.
   */
  readonly links?: boolean;
}

/** `holdfast start`: runs the stack in the foreground until it is stopped. */
export async function start({
  data: dataDir,
  links: hasLinks = false,
  dashboard,
  settings,
  set,
}: StartOptions): Promise<number> {
  if (hasLinks && process.platform !== 'linux')
    throw new Problem(
      '--links requires Linux, because it reads the owner of each connection from /proc. ' +
        'Omit --links.',
      { code: 'UNSUPPORTED_PLATFORM' },
    );
  const plain = withScaledCounts(localConfig({ settings, set }), dataDir);
  const config = hasLinks ? { ...plain, linkPort: linkPortFrom(plain.basePort) } : plain;
  refuseSecond(dataDir);
  const display = createDisplay(process.stdout);
  const { signal, failure } = stopRequests(display);
  let stack: Stack | undefined;
  let links: Links | undefined;
  let closeDashboard: (() => Promise<void>) | undefined;
  try {
    if (hasLinks) links = await openLinks(config.basePort);
    stack = await bringUp({ dataDir, config, progress: display.progress, signal });
    await untilReady(stack, display, signal);
    closeDashboard = await stack.openPage(dashboard, links);
    for (const line of addressLines(config.settings, hasOtherSite(dataDir))) display.say(line);
    display.say(`Dashboard: ${dashboardLink(dataDir)}`);
    for (const line of stack.warnings) display.say(line);
    await display.watch(stack, signal);
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    await closeDashboard?.();
    if (stack !== undefined) await stop(stack, display, signal.reason as Error | undefined);
    await links?.close();
    display.close();
  }
  const failed = failure();
  if (failed !== undefined) throw failed;
  return EXIT.ok;
}

function addressLines(settings: Settings, isPaired: boolean): readonly string[] {
  const { databaseOnly, edge } = settings;
  const gateway = gatewayAddress(settings);
  const hasHttps = !databaseOnly && edge.tls.certificate !== '';
  return [
    hasHttps && `HTTPS: https://localhost:${edge.tls.port}${API_PATH}`,
    gateway &&
      `MySQL: ${gateway.host}:${gateway.port}, for reads from replicas :${gateway.readPort}`,
    settings.readers.replicas > 0 &&
      `Readers: ${LOOPBACK}:${portsFrom(settings.local.basePort).readers}`,
    databaseOnly && !gateway && 'MySQL has no stable address, because gateway.replicas is 0.',
    databaseOnly &&
      !isPaired &&
      'Create a database and its account: npx holdfast database create NAME',
  ].filter((line) => typeof line === 'string');
}

/**
 * Starts the TCP proxies (links) that simulate network partitions.
 * @throws Problem if their ports are in use
 */
async function openLinks(basePort: number): Promise<Links> {
  const first = linkPortFrom(basePort);
  return Links.open(first, basePort).catch((cause: unknown) => {
    const text =
      `--links needs a range of ports starting at ${first}, and some are in use. Choose ` +
      'another range with ';
    throw new Problem(`${text}HOLDFAST_BASE_PORT=NUMBER.`, { code: 'PORT_IN_USE', cause });
  });
}

async function untilReady(stack: Stack, display: Display, signal: AbortSignal): Promise<void> {
  const over = new AbortController();
  const watching = watchStart(stack, display.progress, over.signal);
  try {
    const { databaseOnly } = stack.config.settings;
    const report = (step: string): void => display.progress.busy('shards', step);
    await unlessAborted(stack.startShards(report), signal);
    if (await startsAsStandby(stack, signal)) {
      stack.startReconciler();
      return display.ready(`${stack.ready()}: standby site`);
    }
    if (!databaseOnly) await firstWrite(stack, signal);
    while (!stack.servesSql) await sleep(50, undefined, { signal });
    await unlessAborted(stack.growShards(report), signal).catch((error: unknown) => {
      // A failed first backup of a new shard is only a warning, so that the existing shards keep
      // serving.
      if (!(error instanceof Problem) || error.code !== 'BACKUP_FAILED') throw error;
      stack.warnings.push(`Warning: ${error.message}`);
    });
    const shards = storedShards(stack.dataDir);
    if (shards > 1) display.progress.done('shards', `${shards} MySQL clusters`);
    await unlessAborted(createAtStart(stack.host, stack.warnings), signal);
    stack.startReconciler();
    display.ready(`${stack.ready()}: ${databaseOnly ? 'database only' : stack.url + API_PATH}`);
  } finally {
    over.abort();
    await watching;
  }
}

/** Waits until a site has a primary, or as a standby has a quorum of members with data. */
async function startsAsStandby(stack: Stack, signal: AbortSignal): Promise<boolean> {
  if (!hasOtherSite(stack.dataDir)) return false;
  for (;;) {
    const { operator, processes } = await stack.status();
    if (typeof operator?.primary === 'string') return false;
    const copies = operator?.members.filter(({ counts, work }) => counts && work === null) ?? [];
    const isUp = processes.every(({ kind, state }) => kind !== 'gateway' || state === 'running');
    if (operator?.site?.role === 'standby' && copies.length >= quorum(COUNTS.mysql) && isUp)
      return true;
    await sleep(STANDBY_POLL_MS, undefined, { signal });
  }
}

const STANDBY_POLL_MS = 250;

/**
 * Waits for `work`, but throws as soon as the signal aborts. An abort does not cancel `work`, which
 * continues until the stack is stopped.
 */
async function unlessAborted(work: Promise<void>, signal: AbortSignal): Promise<void> {
  const aborted = signal.aborted ? Promise.resolve() : once(signal, 'abort');
  await Promise.race([work, aborted]);
  signal.throwIfAborted();
}

/**
 * An ID that no row of the API's `property` table has, so deleting it tests writes without changing
 * data.
 */
const NO_PROPERTY = Number.MAX_SAFE_INTEGER;
/**
 * The timeout of the test write that checks at startup whether the API is ready. The API lets a
 * write wait for a primary for a limited time, and this timeout is longer than that wait.
 */
const WRITE_MS = 12_000;

/**
 * Waits until the API accepts writes. Deleting a missing property runs a real transaction, and
 * returns 404.
 */
async function firstWrite({ config, dataDir }: Stack, signal: AbortSignal): Promise<void> {
  const token = builtInToken(readSecrets(pathsIn(dataDir).secrets).cookie);
  const headers = { authorization: `Bearer ${token}` };
  const request = { method: 'DELETE', path: `${API_PATH}/${NO_PROPERTY}`, headers } as const;
  for (;;) {
    const limit = AbortSignal.any([signal, AbortSignal.timeout(WRITE_MS)]);
    const response = await ask(config.httpPort, request, limit).catch(() => undefined);
    if (response?.status === 404 || response?.status === 204) return;
    await sleep(50, undefined, { signal });
  }
}

async function stop(stack: Stack, display: Display, why: Error | undefined): Promise<void> {
  stack.say('STACK_STOPPING', `stopping: ${why?.message ?? 'an error'}`);
  const kinds: string[] = [];
  await stack.stop((kind) => {
    kinds.push(kind);
    display.progress.busy('stopping', kinds.join(', '));
  });
  display.progress.done('stopping', 'all processes have stopped');
}

interface StopRequests {
  readonly signal: AbortSignal;
  /** The error that ended the program, if one did. */
  readonly failure: () => Error | undefined;
}

/** Turns signals, uncaught errors and the exit of npm into a single stop request. */
function stopRequests(display: Display): StopRequests {
  const stopping = new AbortController();
  let failure: Error | undefined;
  const request = (why: string): void => {
    if (!stopping.signal.aborted) return stopping.abort(new Error(why));
    display.say('Shutdown is already in progress. A large database can take minutes.');
  };
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(name, () => request(name));
  const ancestors = ancestorsUpToNpm();
  if (ancestors.length > 0)
    whenOneEnds(ancestors, () => stopping.abort(new Error('npm has exited')));
  // Ignores write errors: when npm is killed the output pipes break, but the servers must still be
  // stopped.
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => undefined);
  process.on('uncaughtException', (error) => {
    failure ??= error;
    request(error.message);
  });
  return { signal: stopping.signal, failure: () => failure };
}

/**
 * Lists this process's ancestors, up to npm, so that the caller can watch for their exit. A signal
 * that kills npm does not reach this process. Watching only the parent is not enough, because the
 * parent is a shell that may outlive npm.
 * @returns an empty list if npm did not start this process
 */
function ancestorsUpToNpm(): readonly Identity[] {
  const found: Identity[] = [];
  for (let pid = process.ppid; pid > 1; pid = parentOf(pid) ?? 0) {
    const identity = identify(pid);
    if (identity === undefined) break;
    found.push(identity);
    if (isNpm(commandLine(pid))) return found;
  }
  return [];
}

/**
 * Whether a command line is npm's: either a process title such as `npm start`, or Node running
 * npm's script.
 */
export const isNpm = (command: string): boolean =>
  /^npm(\s|$)|[/\\]npm(-cli\.js)?(\s|$)/.test(command);

function whenOneEnds(processes: readonly Identity[], onEnd: () => void): void {
  const timer = setInterval(() => {
    if (processes.every(isAlive)) return;
    clearInterval(timer);
    onEnd();
  }, 1000);
  timer.unref();
}
