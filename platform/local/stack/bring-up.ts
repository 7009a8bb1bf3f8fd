import { backupMode } from '../../../common/config/sections/backup.ts';
import { furtherShards } from '../../../common/deployment/shard-names.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { CACHE_DIR } from '../../../common/paths.ts';
import { memberDirectory } from '../../../common/servers/mysql/files.ts';
import { initializeMembers } from '../../../common/servers/mysql/initialize.ts';
import { findInstalled } from '../../../common/servers/programs/installed.ts';
import type { Progress } from '../../../common/terminal/progress.ts';
import { SAME_SITE_NOTE } from '../../status/health.ts';
import { prepareEdge } from '../edge.ts';
import { checkGateway, interruptGateway } from '../gateway.ts';
import { prepareGatewayTls } from '../gateway/tls.ts';
import { dataVersion, refuseOlderPatch } from '../mysql/data-version.ts';
import { checkNameCase, usesLowerCaseNames } from '../mysql/name-case.ts';
import {
  findExporter,
  findMysql,
  findPrograms,
  findRestic,
  unsupportedSeries,
  type FetchProgress,
} from '../programs/programs.ts';
import { forgetMaster } from '../redis/start.ts';
import type { BringUp } from '../shards/additional-shards.ts';
import { checkShards } from '../shards/config.ts';
import { shardDirectory, storedShards } from '../shards/paths.ts';
import {
  endLeftovers,
  readRecord,
  removeRecord,
  runningRecord,
  type HowToStop,
} from '../supervisor/record.ts';
import { mysqlOf, readUpgrade, upgradeAtStart, writeUpgrade } from '../upgrade/record.ts';
import { openVirtualNetwork } from '../virtual-ip/network.ts';
import { openDataDirectory, readSecrets } from './data-directory.ts';
import { claimPorts, requireFree } from './free-ports.ts';
import { baseOf, exportersFrom, numbered, pathsIn, portsFrom, readerPorts } from './layout.ts';
import { prepareBackups, validateForMembers } from './reload.ts';
import type { StackDependencies } from './specs/dependencies.ts';
import { mysqlStop } from './specs/mysql.ts';
import { Stack } from './stack.ts';

/**
 * Starts a stack. A failure before the stack's processes start leaves nothing running.
 * @throws Problem if the stack cannot start, or the signal's reason if the start is aborted
 */
export async function bringUp(options: BringUp): Promise<Stack> {
  const { dataDir, config, progress, signal } = options;
  await endLeft(dataDir, progress);
  signal.throwIfAborted();
  const shards = storedShards(dataDir);
  checkShards(dataDir, config);
  checkNameCase(options);
  // Claim the ports before creating the data directory and its passwords. If two commands start a
  // new stack at once, only one gets the ports, so only one generates passwords.
  const release = await claimPorts(config);
  const stack = new Stack(config, dataDir, bringUp);
  try {
    openDataDirectory(dataDir);
    if (options.inherited !== undefined) writeUpgrade(dataDir, options.inherited);
    const secrets = readSecrets(pathsIn(dataDir).secrets);
    const httpsWarning = config.settings.databaseOnly
      ? undefined
      : await prepareEdge(dataDir, config.settings);
    await checkGateway(config.settings);
    await requireFree(readerPorts(config.basePort, config.settings.readers.replicas));
    await requireFree(exportersFrom(config.basePort, config.settings));
    const tlsWarning = await prepareGatewayTls(dataDir, config.settings);
    for (const warning of [httpsWarning, tlsWarning])
      if (warning !== undefined) stack.warnings.push(`Warning: ${warning}`);
    await stack.open();
    const { programs, network } = await find(options);
    const upgrade = await upgradeAtStart(dataDir, programs);
    const unsupported = unsupportedSeries(mysqlOf({ programs, upgrade }).mysqld.version);
    if (unsupported !== undefined)
      stack.warnings.push(`Warning: ${unsupported.reason} ${unsupported.remedy}`);
    await validateForMembers({ programs, upgrade }, config);
    const members = numbered('mysql').map(({ name }) => ({
      directory: memberDirectory(pathsIn(dataDir).process(name)),
      mysqld: mysqlOf({ programs, upgrade }, name).mysqld,
      lowerCaseNames: usesLowerCaseNames(options, options.lowerCaseNames),
      cacheDir: CACHE_DIR,
      signal,
    }));
    if (upgrade !== undefined) {
      const versions = members.map(({ mysqld }) => mysqld.version).join(', ');
      progress.done('upgrade', `the members run MySQL ${versions}, as upgrade-mysql has recorded`);
    }
    for (const { directory, mysqld } of members) await refuseOlderPatch(directory, mysqld);
    await initializeMembers(members, progress).catch((error: unknown) => {
      // Ignore a version error during an unfinished MySQL upgrade. When an upgrade is rolled back,
      // the old mysqld rejects the upgraded data until the maintenance reconciler moves that data
      // aside.
      const isRefused = error instanceof Problem && error.code === 'UNSUPPORTED_VERSION';
      if (!isRefused || upgrade?.isFinished !== false) throw error;
    });
    signal.throwIfAborted();
    // Resets the Sentinels' saved state. All Redis servers start empty, so redis-0 can be the
    // master again.
    for (const { name } of numbered('sentinel', config.counts))
      forgetMaster(pathsIn(dataDir).process(name));
    await release();
    const backupPassword = prepareBackups(dataDir, config, (line) => stack.warnings.push(line));
    if (backupMode(config.settings) === 'built-in') stack.warnings.push(SAME_SITE_NOTE);
    stack.start({ dataDir, config, secrets, programs, upgrade, network, backupPassword, shards });
    return stack;
  } catch (error) {
    await release();
    await stack.stop(() => {});
    throw error;
  }
}

/**
 * Checks that no supervisor is running on a data directory.
 * @throws Problem if one is running
 */
export function refuseSecond(dataDir: string): void {
  const running = runningRecord(pathsIn(dataDir).record);
  if (running === undefined) return;
  throw new Problem(
    `holdfast is already running with the data directory ${dataDir} ` +
      `(pid ${running.supervisor.pid}). Check it with npx ` +
      'holdfast status, or stop it with npx holdfast stop.',
    { code: 'ALREADY_RUNNING' },
  );
}

/**
 * Stops the orphaned processes that a killed supervisor left running on a data directory, in all
 * shards.
 */
export async function endLeft(dataDir: string, progress: Progress): Promise<void> {
  await endLeftIn(dataDir, progress);
  await Promise.all(
    furtherShards(storedShards(dataDir)).map((shard) =>
      endLeftIn(shardDirectory(dataDir, shard), {
        busy: (topic, text) => progress.busy(`${topic} shard ${shard}`, text),
        done: (topic, text) => progress.done(`${topic} shard ${shard}`, text),
      }),
    ),
  );
}

async function endLeftIn(dataDir: string, progress: Progress): Promise<void> {
  const { record: path, secrets: secretsPath } = pathsIn(dataDir);
  const record = readRecord(path);
  if (record === undefined) return;
  const secrets = readSecrets(secretsPath);
  const ports = portsFrom(baseOf(record.statusPort));
  const mysql = (await findInstalled('mysql', { cacheDir: CACHE_DIR }))?.['mysql'];
  const how = (name: string): HowToStop => {
    if (name.startsWith('gateway-')) return { askToStop: interruptGateway };
    const member = numbered('mysql').find((one) => one.name === name);
    if (member === undefined) return {};
    // A safe shutdown of mysqld needs the mysql client. If the client is missing, reject the stop
    // request, so that mysqld gets SIGKILL instead.
    if (mysql === undefined)
      return { askToStop: () => Promise.reject(new Error('No mysql client')) };
    return mysqlStop(mysql, ports.mysqlAdmin(member.index), secrets);
  };
  let count = 0;
  await endLeftovers(record.processes, how, ({ name }) => {
    count += 1;
    progress.busy('cleaning up', `stopping ${name}, which a killed supervisor left running`);
  });
  removeRecord(path);
  if (count > 0) progress.done('cleaning up', `stopped ${count} orphaned processes`);
}

async function find({
  dataDir,
  config,
  progress,
  signal,
}: BringUp): Promise<Pick<StackDependencies, 'programs' | 'network'>> {
  const { databaseOnly } = config.settings;
  progress.busy('programs', `looking for MySQL${databaseOnly ? '' : ', Redis and nginx'}`);
  const megabytes = (bytes: number): string => (bytes / 1e6).toFixed(0);
  const report = ({ text, doneBytes, totalBytes }: FetchProgress): void => {
    const isFetching = doneBytes !== undefined && totalBytes !== undefined;
    const share = isFetching ? ` (${megabytes(doneBytes)} of ${megabytes(totalBytes)} MB)` : '';
    progress.busy('programs', `${text}${share}`);
  };
  // After upgrade-mysql, the members may run other binaries than those found here.
  const version = readUpgrade(dataDir) === undefined ? await dataVersion(dataDir) : undefined;
  const options = { cacheDir: CACHE_DIR, report, signal, dataVersion: version };
  const network = databaseOnly ? undefined : await openVirtualNetwork(config, options);
  const all = databaseOnly ? undefined : await findPrograms(options);
  const found = all ?? (await findMysql(options));
  if (backupMode(config.settings) === 'configured') await findRestic(options);
  if (config.settings.monitoring.mysqlExporter) await findExporter(options);
  const others = all && `, Redis ${all.redisServer.version}, nginx ${all.nginx.version}`;
  progress.done('programs', `MySQL ${found.mysqld.version}${others ?? ''}`);
  return { programs: found, network };
}
