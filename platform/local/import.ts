import { argvOf, run } from '../../common/system/run.ts';
import { CLIENT_OPTIONS, type Cluster } from '../../data/import/cluster.ts';
import { requireStatus } from './commands/running.ts';
import { findMysql } from './programs/programs.ts';
import { readSecrets } from './stack/data-directory.ts';
import { membersFrom, pathsIn } from './stack/layout.ts';

/** Gives an import access to the primary of the stack that runs on a data directory. */
export function localCluster(dataDir: string): Cluster {
  const paths = pathsIn(dataDir);
  const asRoot = async (name: string, input: string, signal: AbortSignal): Promise<string> => {
    const { mysql } = await findMysql();
    // Use a relative path, because the path of a Unix socket is limited to about 100 bytes.
    const options = ['--no-defaults', '--user=root', '--socket=./mysqld.sock', ...CLIENT_OPTIONS];
    const env = { ...mysql.env, MYSQL_PWD: readSecrets(paths.secrets).mysql.root };
    const cwd = paths.process(name);
    return (await run(argvOf(mysql, options), { cwd, env, input, signal })).stdout;
  };
  return {
    async primary() {
      const { basePort, operator } = await requireStatus(dataDir);
      const member = membersFrom(basePort).find(({ name }) => name === operator?.primary);
      return (
        member && {
          name: member.name,
          endpoint: () => Promise.resolve(member),
          asRoot: (script, signal) => asRoot(member.name, script, signal),
        }
      );
    },
    close() {},
  };
}
