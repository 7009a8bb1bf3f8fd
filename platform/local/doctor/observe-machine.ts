import { accessSync, constants, existsSync, readdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { diskProblem, Problem } from '../../../common/errors/problem.ts';
import type { ExpiryView } from '../../../common/expiry/expiry.ts';
import { LOOPBACK } from '../../../common/names.ts';
import { CACHE_DIR } from '../../../common/paths.ts';
import { findInstalled } from '../../../common/servers/programs/installed.ts';
import type { Product } from '../../../common/servers/programs/version.ts';
import { freeBytes } from '../../../common/system/directories.ts';
import { run } from '../../../common/system/run.ts';
import { observe, valueOr, type Observed } from '../../doctor/finding.ts';
import { observeKindHost, type KindHost } from '../../doctor/kind-host.ts';
import { testRead, type TestRead } from '../../doctor/test-reads.ts';
import type { StackStatus, StatusView } from '../../status/view.ts';
import { leftoversOn, requireStatus } from '../commands/running.ts';
import { checkGateway } from '../gateway.ts';
import { canFetch } from '../programs/fetch.ts';
import { checkShards } from '../shards/config.ts';
import type { LocalConfig } from '../stack/config.ts';
import { checkContents, isDataDirectory } from '../stack/data-directory.ts';
import { claimPorts, requireFree } from '../stack/free-ports.ts';
import { pathsIn, portsFrom } from '../stack/layout.ts';
import { runningRecord } from '../supervisor/record.ts';
import { configuredExpiries } from './certificates.ts';

/** The error messages with which `holdfast start` would fail. */
type Refusals = Observed<readonly string[]>;

/** The facts that `holdfast doctor` collects about this machine. */
export interface Machine {
  readonly platform: string;
  readonly nodeVersion: string;
  /**
   * The programs that the settings require. `version` is absent if a program is missing or too old.
   */
  readonly programs: Observed<readonly { readonly product: Product; readonly version?: string }[]>;
  readonly downloadable: readonly Product[];
  readonly dataDir: string;
  readonly hasData: boolean;
  readonly directory: Refusals;
  readonly freeDiskBytes: Observed<number>;
  readonly freeMemoryBytes: number;
  /** The hard limit on open files. The servers raise their soft limit to it. */
  readonly openFiles: Observed<number>;
  readonly kindHost: KindHost | undefined;
  readonly stack:
    | {
        readonly state: 'stopped';
        readonly ports: Refusals;
        readonly expiries?: readonly ExpiryView[];
      }
    | { readonly state: 'orphaned'; readonly processes: readonly string[] }
    | {
        readonly state: 'running';
        readonly status: Observed<StatusView>;
        readonly reads?: readonly TestRead[];
      };
}

function productsFor({ settings }: LocalConfig): readonly Product[] {
  const hasApi = !settings.databaseOnly;
  return [
    'mysql',
    ...(hasApi ? (['redis', 'nginx'] as const) : []),
    ...(settings.backup.enabled ? (['restic'] as const) : []),
    ...(hasApi && settings.edge.virtualIp.enabled
      ? (['keepalived', 'nftables', 'iproute2'] as const)
      : []),
  ];
}

async function programOf(product: Product): Promise<{ product: Product; version?: string }> {
  const [first] = Object.values((await findInstalled(product, { cacheDir: CACHE_DIR })) ?? {});
  return first === undefined ? { product } : { product, version: first.version };
}

/** Runs preflight checks of `holdfast start`, and collects the messages of their Problems. */
const refusals = (...checks: readonly (() => unknown)[]): Promise<Refusals> =>
  observe(async () => {
    const messages: string[] = [];
    for (const check of checks) {
      try {
        await check();
      } catch (error) {
        if (!(error instanceof Problem)) throw error;
        messages.push(error.message);
      }
    }
    return messages;
  });

const nearestExisting = (path: string): string =>
  existsSync(path) ? path : nearestExisting(dirname(path));

function checkDirectory(dataDir: string): void {
  try {
    const existing = nearestExisting(dataDir);
    // Throws if the path is a file instead of a directory.
    readdirSync(existing);
    accessSync(existing, constants.W_OK | constants.X_OK);
    if (existing === dataDir) checkContents(dataDir);
  } catch (error) {
    throw diskProblem(error, 'Opening the data directory', dataDir);
  }
}

function portRefusals(config: LocalConfig): Promise<Refusals> {
  const { databaseOnly, edge } = config.settings;
  const https = databaseOnly || edge.tls.certificate === '' ? [] : [edge.tls.port];
  return refusals(
    async () => await (await claimPorts(config))(),
    () => configuredExpiries(config.settings),
    () => checkGateway(config.settings),
    () =>
      requireFree(
        https.map((port) => ({ port, name: 'HTTPS' })),
        '--set edge.tls.port=NUMBER',
      ),
  );
}

/** Reads through each running nginx and gateway. Their shared ports would reach only one of them. */
const testReads = ({ processes, basePort }: StackStatus): Promise<readonly TestRead[]> =>
  Promise.all(
    processes
      .filter(({ kind, state }) => ['nginx', 'gateway'].includes(kind) && state === 'running')
      .map(({ name, kind, port }) => {
        const index = Number(name.split('-').at(-1));
        const own = kind === 'nginx' ? portsFrom(basePort).nginxHealth(index) : port;
        return testRead(name, { host: LOOPBACK, port: own });
      }),
  );

async function stackOn(dataDir: string, config: LocalConfig): Promise<Machine['stack']> {
  // Errors are ignored here, because an unreadable directory is reported by another check.
  const record = valueOr(await observe(() => runningRecord(pathsIn(dataDir).record)), undefined);
  if (record !== undefined) {
    const status = await observe(() => requireStatus(dataDir));
    return {
      state: 'running',
      status,
      reads: 'value' in status ? await testReads(status.value) : [],
    };
  }
  const processes = valueOr(await observe(() => leftoversOn(dataDir)), []);
  if (processes.length > 0) return { state: 'orphaned', processes };
  // An unusable certificate is among the refusals.
  const expiries = valueOr(await observe(() => configuredExpiries(config.settings)), []);
  return { state: 'stopped', ports: await portRefusals(config), expiries };
}

async function openFiles(): Promise<number> {
  const limit = (await run(['/bin/sh', '-c', 'ulimit -Hn'])).stdout.trim();
  return limit === 'unlimited' ? Infinity : Number(limit);
}

/**
 * Observes the machine without changing or downloading anything. It briefly binds each port to test
 * it.
 */
export const observeMachine = async (dataDir: string, config: LocalConfig): Promise<Machine> => ({
  platform: process.platform,
  nodeVersion: process.versions.node,
  programs: await observe(() => Promise.all(productsFor(config).map(programOf))),
  downloadable: productsFor(config).filter(canFetch),
  dataDir,
  hasData: isDataDirectory(dataDir),
  directory: await refusals(
    () => checkShards(dataDir, config),
    () => checkDirectory(dataDir),
  ),
  freeDiskBytes: await observe(() => freeBytes(nearestExisting(dataDir))),
  freeMemoryBytes: process.availableMemory(),
  openFiles: await observe(openFiles),
  kindHost: await observeKindHost(),
  stack: await stackOn(dataDir, config),
});
