import { requireStatus } from '../local/commands/running.ts';
import { findMysql } from '../local/programs/programs.ts';
import { argvOf, run } from '../local/programs/run.ts';
import { readSecrets } from '../local/stack/data-folder.ts';
import { CACHE_DIR, membersFrom, pathsIn } from '../local/stack/layout.ts';
import { CLIENT_OPTIONS, type Cluster } from './cluster.ts';

/** The members of the stack that runs on a data directory. */
export function localCluster(dataDir: string): Cluster {
  const paths = pathsIn(dataDir);
  const asRoot = async (name: string, input: string, signal: AbortSignal): Promise<string> => {
    const { mysql } = await findMysql({ cacheDir: CACHE_DIR, report: () => {} });
    // The path is relative because that of a socket is limited to about 100 bytes.
    const options = ['--no-defaults', '--user=root', '--socket=./mysqld.sock', ...CLIENT_OPTIONS];
    const env = { ...mysql.env, MYSQL_PWD: readSecrets(paths.secrets).mysql.root };
    const cwd = paths.process(name);
    return (await run(argvOf(mysql, options), { cwd, env, input, signal })).stdout;
  };
  return {
    async primary() {
      const { basePort, operator } = await requireStatus(dataDir);
      const member = membersFrom(basePort).find(({ name }) => name === operator?.primary);
      return member && {
        name: member.name,
        endpoint: () => Promise.resolve(member),
        asRoot: (script, signal) => asRoot(member.name, script, signal),
      };
    },
    close() {},
  };
}
