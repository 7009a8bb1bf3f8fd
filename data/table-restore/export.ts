import { existsSync, readdirSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import type { Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { USERS } from '../../common/names.ts';
import { newSecret } from '../../common/security/secrets.ts';
import type { Passwords } from '../../common/servers/mysql/accounts.ts';
import { memberDirectory } from '../../common/servers/mysql/files.ts';
import { stateOf } from '../../common/system/processes.ts';
import type { Program } from '../../common/system/run.ts';
import type { Progress } from '../../common/terminal/progress.ts';
import { Archive } from '../backup/binlogs/archive.ts';
import { endLeftMysqld, SMALL_POOL_MIB } from '../backup/private-mysqld.ts';
import type { Repository } from '../backup/repository/repository.ts';
import { carryOut, findRestore } from '../backup/restore/restore.ts';
import { clusterServer } from '../migrate/server.ts';
import { MigrationSession } from '../migrate/session.ts';
import { refuseAbsentName } from './absent-name.ts';
import { dumpText } from './dump.ts';
import type { ExportRequest } from './request.ts';

export interface ExportOptions {
  readonly repository: Repository;
  readonly mysqld: Program;
  /** Working directory of the backup process. */
  readonly directory: string;
  /** The directory for the temporary server. */
  readonly scratch: string;
  /** Whether the temporary server shares a memory limit with the backup process. */
  readonly isInPod?: boolean;
  /** Receives the gzip-compressed dump. */
  readonly output: Writable;
  readonly progress: Progress;
  readonly signal: AbortSignal;
}

/** The name is short, because the path of the server's socket is limited to about 100 bytes. */
const SCRATCH = /^r(\d+)$/;

const remove = (root: string): void =>
  rmSync(root, { recursive: true, force: true, maxRetries: 3 });

/** Removes the temporary servers of restores that were killed. */
function removeLeftExports(directory: string): void {
  for (const name of existsSync(directory) ? readdirSync(directory) : []) {
    const pid = Number(SCRATCH.exec(name)?.[1] ?? 0);
    if (pid === 0 || (pid !== process.pid && stateOf(pid) !== 'gone')) continue;
    endLeftMysqld(memberDirectory(join(directory, name)));
    remove(join(directory, name));
  }
}

/** Restores the backup on a temporary server, and dumps a table or a database from it. */
export async function exportFromBackup(
  request: ExportRequest,
  options: ExportOptions,
): Promise<void> {
  const { repository, mysqld, directory, isInPod, output, progress, signal } = options;
  const archive = join(directory, 'archive');
  const own = Archive.isIn(archive) ? Archive.read(archive).cluster : undefined;
  const planned = await findRestore(repository, request.target, request.cluster ?? own);
  const scratch = memberDirectory(join(options.scratch, `r${process.pid}`));
  const password = newSecret();
  const accounts = [...Object.keys(USERS), 'root'];
  const report = (text: string): void => progress.busy('Backup', text);
  const server = clusterServer(() =>
    Promise.resolve({
      login: { user: 'root', password, socketPath: scratch.socket },
      connect: () => connect({ path: scratch.socket, signal }),
    }),
  );
  async function* bytes(): AsyncGenerator<Buffer> {
    using reader = await MigrationSession.open(server, signal);
    for await (const text of dumpText(reader, request, progress)) yield Buffer.from(text, 'latin1');
  }
  removeLeftExports(options.scratch);
  try {
    const reached = await carryOut(planned, {
      mysqld,
      report,
      signal,
      member: { name: '', directory: scratch },
      passwords: Object.fromEntries(accounts.map((name) => [name, password])) as Passwords,
      ...(isInPod === true && { bufferPoolMiB: SMALL_POOL_MIB }),
      checkNames: (names, binlogs) => refuseAbsentName(request, names, binlogs),
      inspect: () => pipeline(bytes(), createGzip({ level: 1 }), output, { end: false }),
    });
    progress.done('Backup', reached);
  } finally {
    remove(scratch.root);
  }
}
