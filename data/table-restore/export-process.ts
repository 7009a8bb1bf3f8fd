/*
 * Runs in the backup pod for `holdfast restore table` and `restore database`. It reads the request
 * from standard input, and writes the dump to standard output.
 */

import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { environment } from '../../common/config/environment.ts';
import { Problem } from '../../common/errors/problem.ts';
import { backupPrograms } from '../../common/servers/programs/installed.ts';
import { errorText, EXIT, UsageError } from '../../common/terminal/command.ts';
import { plainProgress } from '../../common/terminal/progress.ts';
import { requestUpload } from '../backup/commands/now.ts';
import { backupConfig } from '../backup/config.ts';
import { Repository } from '../backup/repository/repository.ts';
import { exportFromBackup } from './export.ts';
import type { ExportRequest } from './request.ts';

const config = backupConfig(environment());
const { directory, scratch, repository: location, password } = config;
const over = new AbortController();
// The output fails once the command on the other side has ended.
for (const stream of [process.stdout, process.stderr])
  stream.on('error', () => over.abort(new Problem('The restore was interrupted.')));

try {
  const request = (await json(process.stdin)) as ExportRequest;
  const { restic, mysqld } = await backupPrograms();
  await requestUpload(config.port, config.replicationPassword);
  await exportFromBackup(request, {
    repository: new Repository({ restic, location, password, cacheDir: join(directory, 'cache') }),
    mysqld,
    directory,
    scratch,
    isInPod: true,
    output: process.stdout,
    progress: plainProgress((line) => process.stderr.write(`${line}\n`)),
    signal: over.signal,
  });
} catch (error) {
  if (!(error instanceof Problem || error instanceof UsageError)) throw error;
  process.stderr.write(errorText(error.message, error.code));
  process.exitCode = EXIT.failed;
}
