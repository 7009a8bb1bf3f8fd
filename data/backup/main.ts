/*
 * The backup process. It streams binlogs from a replica, takes and verifies a daily full backup,
 * and uploads both to a restic repository until SIGTERM or SIGINT. It also serves status and
 * metrics.
 *
 * - archiver.ts: the main loop
 * - follow.ts, stream.ts, archive.ts: binlog streaming and the local archive
 * - copy.ts, verify.ts: full backups by CLONE, and their test restore
 * - uploader.ts, repository.ts, catalog.ts: uploads, the repository and its restorable ranges
 * - built-in.ts: the repository that is used unless another one is configured
 * - space/: the free space of the working directory and of a local repository
 * - restore.ts, commands/: restores and the `holdfast backup` commands, run by other processes
 */

import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { constants, setPriority } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { ConfigError, environment } from '../../common/config/environment.ts';
import { BACKUP_API, operatorToken } from '../../common/deployment/operator-api.ts';
import { encryptionBy } from '../../common/mysql-client/connections/encryption.ts';
import { backupPrograms } from '../../common/servers/programs/installed.ts';
import { LogOutput } from '../../common/system/log-output.ts';
import {
  commandRoutes,
  jsonRoute,
  metricsRoute,
  probeRoute,
  statusServer,
} from '../../common/system/status-server.ts';
import { Archiver } from './archiver.ts';
import { type BackupConfig, backupConfig } from './config.ts';
import { backupMetrics } from './metrics.ts';
import { Repository } from './repository/repository.ts';
import { reconcileWorkReserve } from './space/reserve.ts';

async function main(config: BackupConfig): Promise<void> {
  // Yield the CPU to the processes that serve clients. Child processes inherit this priority.
  setPriority(constants.priority.PRIORITY_BELOW_NORMAL);
  const { members, directory, password, repository: location } = config;
  const { servicePassword: service, replicationPassword: replication, ca } = config;
  const log = pino({ name: 'backup' }, new LogOutput());
  const { restic, ...programs } = await backupPrograms();
  const cacheDir = join(directory, 'cache');
  const caFile = join(directory, 'ca.crt');
  const repository = new Repository({ restic, location, password, cacheDir });
  const archiver = new Archiver({
    members,
    directory,
    programs,
    repository,
    access: { service, replication, encryption: encryptionBy(ca), caFile },
    scratch: config.scratch,
    builtInMiB: config.builtInMiB,
    settingsFile: config.settingsFile,
    cloneMiBPerSecond: config.cloneMiBPerSecond,
    schedule: config.schedule,
    retention: { days: config.retentionDays, weeks: config.retentionWeeks },
    uploadMs: config.uploadSeconds * 1000,
    log: (code, text) => log.info({ code }, text),
  });
  const metrics = backupMetrics(() => archiver.status);
  const server = statusServer({
    '/healthz': probeRoute(),
    '/status': jsonRoute(() => archiver.status),
    '/metrics': metricsRoute(() => metrics.metrics()),
    ...commandRoutes(operatorToken(replication), {
      [BACKUP_API.copy]: async () => ({ text: await archiver.copy() }),
      [BACKUP_API.adopt]: async () => ({ text: await archiver.adopt() }),
      [BACKUP_API.upload]: () => archiver.upload(true).then(() => ({ text: 'uploaded' })),
    }),
  });
  server.listen(config.port, config.host);
  await once(server, 'listening');
  await reconcileWorkReserve(directory);
  writeFileSync(caFile, ca);
  archiver.start();
  await Promise.race([once(process, 'SIGTERM'), once(process, 'SIGINT')]);
  await archiver.stop();
}

try {
  await main(backupConfig(environment()));
  process.exit(0);
} catch (error) {
  const { stack, message } = error as Error;
  process.stderr.write(`${error instanceof ConfigError ? message : (stack ?? message)}\n`);
  process.exit(1);
}
