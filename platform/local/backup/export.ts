import { PassThrough } from 'node:stream';
import { CACHE_DIR } from '../../../common/paths.ts';
import { print, type Where } from '../../../common/terminal/command.ts';
import { plainProgress } from '../../../common/terminal/progress.ts';
import { exportFromBackup } from '../../../data/table-restore/export.ts';
import type { Exporter } from '../../../data/table-restore/request.ts';
import { findMysql } from '../programs/programs.ts';
import { pathsIn } from '../stack/layout.ts';
import { uploadLatest } from './commands.ts';
import { openRepository, refuseOtherRepository, workDirectoryOf } from './repository.ts';

/** Restores on a temporary server in the stack's backup directory. */
export const exporterAt = ({ data }: Where): Exporter =>
  async function* (request, signal) {
    if (request.cluster === undefined) refuseOtherRepository(data);
    const { repository } = await openRepository(data);
    const { mysqld } = await findMysql({ cacheDir: CACHE_DIR, report: () => {}, signal });
    await uploadLatest(data);
    const output = new PassThrough();
    const progress = plainProgress(print);
    const done = exportFromBackup(request, {
      repository,
      mysqld,
      directory: workDirectoryOf(data),
      scratch: pathsIn(data).backup,
      output,
      progress,
      signal,
    }).then(
      () => void output.end(),
      (error: Error) => void output.destroy(error),
    );
    try {
      yield* output;
    } finally {
      await done;
    }
  };
