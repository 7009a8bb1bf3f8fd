import { connect } from 'node:net';
import type { DatabaseHome } from '../../servers/mysql/databases/home.ts';
import { memberFolder } from '../../servers/mysql/files.ts';
import { requireStatus } from '../commands/running.ts';
import { readSecrets } from '../stack/data-folder.ts';
import { pathsIn } from '../stack/layout.ts';
import { addressOf } from './address.ts';
import { fileStore } from './store.ts';

/** The databases of the stack that runs on a data directory. */
export const localDatabases = (dataDir: string): DatabaseHome => ({
  store: fileStore(dataDir),
  async primary() {
    const status = await requireStatus(dataDir);
    const primary = status.operator?.primary ?? undefined;
    const address = addressOf(status);
    if (primary === undefined || address === undefined) return undefined;
    const paths = pathsIn(dataDir);
    const { socket: socketPath } = memberFolder(paths.process(primary));
    return {
      address,
      // Without SET ROLE ALL, MySQL itself keeps root from changing the accounts of a failover.
      login: { socketPath, user: 'root', password: readSecrets(paths.secrets).mysql.root },
      connect: (signal) => connect({ path: socketPath, signal }),
    };
  },
});
