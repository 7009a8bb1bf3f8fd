import { existsSync, readFileSync } from 'node:fs';
import { open, readFile, rename, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { historyFile } from '../../common/history/file.ts';
import type { Site } from '../../common/mysql/sites.ts';
import { runnableThreads } from '../../common/system/processes.ts';
import type { LocalConfig } from '../config.ts';
import { certificateFile, gatewayCertificate, type Source } from '../expiry/sources.ts';
import type { HistoryAccess } from '../history/history.ts';
import type { Gateways } from '../history/sessions.ts';
import type { Host } from '../operator.ts';
import type { Platform, SiteRecord } from '../ports.ts';
import { syncProxiesAt } from '../sync-proxies.ts';

type Settings = Pick<
  LocalConfig,
  'members' | 'initializedMark' | 'operatorPassword' | 'replicationPassword'
> &
  Partial<
    Pick<
      LocalConfig,
      | 'outdated'
      | 'syncProxies'
      | 'historyFile'
      | 'gateways'
      | 'shard'
      | 'httpsCertificate'
      | 'backups'
      | 'siteFile'
      | 'gatewayCaFile'
    >
  >;

/** The adapter for a single machine. It publishes no events, and has nothing to close. */
export const localHost = (settings: Settings): Host => ({
  platform: platformOf(settings),
  ca: '',
  passwords: { operator: settings.operatorPassword, replication: settings.replicationPassword },
  history: historyOf(settings),
  certificates: certificatesOf(settings),
  report: () => undefined,
  attend: () => undefined,
  close: () => Promise.resolve(),
});

function gatewaysOf({ gateways = [], shard = 0 }: Settings): Gateways {
  const named = gateways.map(({ host, port }, index) => ({ name: `gateway-${index}`, host, port }));
  return { shard, list: () => Promise.resolve(named) };
}

function certificatesOf(settings: Settings): readonly Source[] {
  const { httpsCertificate: path = '' } = settings;
  return [
    gatewayCertificate(gatewaysOf(settings), 'local'),
    ...(path === '' ? [] : [certificateFile('https', path, 'local')]),
  ];
}

function historyOf(settings: Settings): HistoryAccess | undefined {
  const { historyFile: path = '' } = settings;
  if (path === '') return undefined;
  return {
    update: historyFile(path),
    intervalMs: 1000,
    gateways: gatewaysOf(settings),
    isRecording: () => true,
  };
}

/**
 * Builds the operator's platform adapter for a local stack. The members come from the settings, a
 * file records that the cluster is initialized, and there is no Kubernetes Lease.
 */
function platformOf({
  members,
  initializedMark: mark,
  outdated = '',
  syncProxies = [],
  backups,
  siteFile = '',
  gatewayCaFile = '',
}: Settings): Platform {
  let known = false;
  let paused = false;
  return {
    members,
    syncProxies: syncProxiesAt(members, syncProxies),
    initialized: () => (known ||= existsSync(mark)),
    markInitialized: async () => {
      await writeDurably(mark, TEXT);
      known = true;
    },
    // The pause flag is kept only in memory, because a local stack has just one operator.
    // Restarting the operator ends the pause.
    paused: () => paused,
    recordPause: (is) => {
      paused = is;
      return Promise.resolve();
    },
    mayTakeLocks: () => Promise.resolve(false),
    yields: () => false,
    notice: (member) => ({ leaving: false, outdated: outdated.split(',').includes(member) }),
    freeBytes: (directory) => statfs(directory).then(({ bavail, bsize }) => bavail * bsize),
    volumeBytes: (directory) => statfs(directory).then(({ blocks, bsize }) => blocks * bsize),
    hasBackups: backups === 'on',
    ...(siteFile !== '' && { sites: siteRecord(siteFile, gatewayCaFile) }),
    runnableThreads: async ({ directory }) =>
      runnableThreads(Number(await readFile(join(directory, 'mysqld.pid'), 'utf8'))),
  };
}

function siteRecord(path: string, caFile: string): SiteRecord {
  let site = existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as Site) : undefined;
  return {
    read: () => site,
    record: async (next) => {
      await writeDurably(path, JSON.stringify(next));
      site = next;
    },
    get ca() {
      return readFileSync(caFile, 'utf8');
    },
    caFile,
  };
}

const TEXT =
  'This cluster is initialized. Without this file, empty members would be initialized as a new cluster.\n';

/**
 * Atomically writes and syncs a file. If a power loss removed the mark that the cluster is
 * initialized, a cluster that had lost its data would be bootstrapped as a new one.
 */
async function writeDurably(path: string, text: string): Promise<void> {
  try {
    const file = await open(`${path}.new`, 'w', 0o600);
    await file.writeFile(text);
    await file.sync();
    await file.close();
    await rename(`${path}.new`, path);
    const parent = await open(dirname(path), 'r');
    await parent.sync();
    await parent.close();
  } catch (cause) {
    throw new Error(
      `Writing ${path} failed: make its directory writable, or free space on its disk.`,
      { cause },
    );
  }
}
