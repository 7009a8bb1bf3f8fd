/** Downloads the server programs before the tests, so that no test has to wait for them. */
import { CACHE_DIR } from '../../common/paths.ts';
import type { FetchOptions } from '../../platform/local/programs/fetch.ts';
import {
  findExporter,
  findPrograms,
  findPrometheus,
  findRestic,
} from '../../platform/local/programs/programs.ts';

const options: FetchOptions = {
  cacheDir: CACHE_DIR,
  report: ({ text, doneBytes }) => {
    if (doneBytes === undefined) process.stdout.write(`programs: ${text}\n`);
  },
};
const { mysqld, redisServer, nginx } = await findPrograms(options);
const restic = await findRestic(options);
const versions = [
  `MySQL ${mysqld.version}`,
  `Redis ${redisServer.version}`,
  `nginx ${nginx.version}`,
  `restic ${restic.version}`,
];
if (process.argv.includes('--prometheus'))
  versions.push(
    `Prometheus ${(await findPrometheus(options)).prometheus.version}`,
    `mysqld_exporter ${(await findExporter(options)).version}`,
  );
process.stdout.write(`programs: ${versions.join(', ')}\n`);
