import { DEFAULTS } from '../../../../common/config/settings.ts';
import { serverIdBase } from '../../../../common/mysql/sites.ts';
import { LOOPBACK } from '../../../../common/names.ts';
import { CACHE_DIR } from '../../../../common/paths.ts';
import { memberDirectory } from '../../../../common/servers/mysql/files.ts';
import type { UserOptions } from '../../../../common/servers/mysql/options.ts';
import { keepReserve } from '../../../../common/servers/mysql/reserve.ts';
import { killOnRequest } from '../../../../common/servers/mysql/rewind.ts';
import { renderSettings } from '../../../../common/servers/mysql/settings.ts';
import { prepareMember, RESTART_CODE } from '../../../../common/servers/mysql/start.ts';
import { askMysqldToEnd, drainReaders } from '../../../../common/servers/mysql/stop.ts';
import { defaultZoneStatements } from '../../../../common/servers/mysql/time-zones/default-time-zone.ts';
import type { Program } from '../../../../common/system/run.ts';
import { dropOldBinlogs } from '../../mysql/kept-binlogs.ts';
import { usesLowerCaseNames } from '../../mysql/name-case.ts';
import { pauseFile } from '../../mysql/pause.ts';
import { MemberRepair } from '../../mysql/repair.ts';
import type { Launch, ProcessSpec } from '../../supervisor/spec.ts';
import { mysqlOf } from '../../upgrade/record.ts';
import { readSecrets, type Secrets, readSite } from '../data-directory.ts';
import { COUNTS, inherited, membersFrom, pathsIn, portsFrom } from '../layout.ts';
import { type StackDependencies } from './dependencies.ts';
import { MONITOR_PASSWORD } from './exporter.ts';

/**
 * The hooks that shut a member's mysqld down gracefully. They also work for a mysqld that a killed
 * supervisor left running.
 */
export function mysqlStop(
  mysql: Program,
  adminPort: number,
  { mysql: { supervisor: password } }: Secrets,
  shutdownSeconds: number = DEFAULTS.mysql.shutdownSeconds,
): Pick<ProcessSpec, 'beforeRestart' | 'askToStop' | 'stopTimeoutMs' | 'longestStopMs'> {
  const access = { mysql, adminPort, password };
  return {
    beforeRestart: () => drainReaders(access),
    askToStop: (pid) => askMysqldToEnd(access, pid),
    stopTimeoutMs: 20_000,
    longestStopMs: shutdownSeconds * 1000,
  };
}

const optionsOf = (parts: StackDependencies): UserOptions => ({
  ...parts.config.settings.mysql.config,
  ...(usesLowerCaseNames(parts) && { lower_case_table_names: 1 }),
});

export function mysqlSpec(parts: StackDependencies, index: number): ProcessSpec {
  const { dataDir, config, secrets } = parts;
  const name = `mysql-${index}`;
  const { mysqld, mysql } = mysqlOf(parts, name);
  const ports = portsFrom(config.basePort);
  const directory = memberDirectory(pathsIn(dataDir).process(name));
  const settings = {
    host: LOOPBACK,
    port: ports.mysql(index),
    adminPort: ports.mysqlAdmin(index),
    serverId: serverIdBase(readSite(dataDir).id) + index + 1,
    members: COUNTS.mysql,
    webProcesses: config.configuredCounts.web,
    bufferPoolMiB: config.settings.mysql.bufferPoolMiB,
    performanceSchema: config.settings.mysql.performanceSchema,
    binlogCompatibility: config.settings.mysql.binlogCompatibility,
    durability: config.settings.mysql.durability,
    slowLog: {
      file: pathsIn(dataDir).log(`${name}-slow`),
      thresholdMs: config.settings.mysql.slowQueryMs,
    },
    config: optionsOf(parts),
  };
  const { mysqlExporter } = config.settings.monitoring;
  const start = {
    mysqld,
    directory,
    cacheDir: CACHE_DIR,
    passwords: secrets.mysql,
    monitorPassword: mysqlExporter ? MONITOR_PASSWORD : undefined,
    settings,
    supervisorPid: process.pid,
  };
  const launch = async (signal: AbortSignal): Promise<Launch> => {
    const password = readSecrets(pathsIn(dataDir).secrets).mysql.supervisor;
    const peers = { mysql, adminPorts: peersOf(parts, name), password };
    // If the member's data is missing, this initializes an empty data directory, which the operator
    // later re-seeds.
    const { argv, env, events } = await prepareMember({ ...start, peers, signal });
    return { argv, env: { ...inherited(), ...env }, events };
  };
  return {
    name,
    kind: 'mysql',
    cwd: directory.root,
    port: settings.port,
    launch,
    revision:
      renderSettings(settings, undefined) +
      defaultZoneStatements(settings.config) +
      String(mysqlExporter),
    version: `MySQL ${mysqld.version}`,
    logFile: pathsIn(dataDir).log(name),
    otherLogs: [settings.slowLog.file],
    ...mysqlStop(mysql, settings.adminPort, secrets, config.settings.mysql.shutdownSeconds),
    ready: { port: settings.adminPort },
    pauseFile: pauseFile(dataDir, name),
    restartCodes: [RESTART_CODE],
    recovery: repairOf(parts, index),
    housekeeping: (signal, pid) =>
      Promise.all([
        dropOldBinlogs(directory, signal),
        keepReserve(directory, signal),
        killOnRequest(directory, pid, signal),
      ]),
  };
}

/** The admin ports of the other members. */
const peersOf = ({ config }: StackDependencies, name: string): readonly number[] =>
  membersFrom(config.basePort)
    .filter((member) => member.name !== name)
    .map(({ adminPort }) => adminPort);

function repairOf(parts: StackDependencies, index: number): MemberRepair {
  const { dataDir } = parts;
  const paths = pathsIn(dataDir);
  const name = `mysql-${index}`;
  return new MemberRepair({
    directory: memberDirectory(paths.process(name)),
    logFile: paths.log(name),
    programs: mysqlOf(parts, name),
    cacheDir: CACHE_DIR,
    lowerCaseNames: usesLowerCaseNames(parts),
    peers: peersOf(parts, name),
    password: () => readSecrets(paths.secrets).mysql.supervisor,
    // The interval between corruption checks differs per member, so that two damaged replicas are
    // not stopped for repair at the same moment.
    everyMs: 5000 + index * 1000,
  });
}
