import { connect } from 'node:net';
import { LOOPBACK, USERS } from '../../../common/names.ts';
import { memberDirectory } from '../../../common/servers/mysql/files.ts';
import type { Databases } from '../../maintenance/databases/adapter.ts';
import { requireStatus } from '../commands/running.ts';
import { shardDirectory, storedShards } from '../shards/paths.ts';
import { readSecrets } from '../stack/data-directory.ts';
import { pathsIn, portsFrom } from '../stack/layout.ts';
import { addressOf } from './address.ts';
import { fileStore } from './store.ts';

/**
 * Gives the database commands access to one shard of a local stack: its primary and its stored
 * credentials.
 */
export const localDatabases = (dataDir: string, shard = 0): Databases => ({
  // Each shard has its own credentials file, because writes to the file are serialized by a lock in
  // that shard's MySQL.
  store: fileStore(shardDirectory(dataDir, shard)),
  async readers() {
    const { basePort, processes } = await requireStatus(shardDirectory(dataDir, shard));
    if (!processes.some(({ kind }) => kind === 'reader')) return undefined;
    return { host: LOOPBACK, port: portsFrom(basePort).readers, followsFailovers: true };
  },
  async primary() {
    const directory = shardDirectory(dataDir, shard);
    const whole = await requireStatus(dataDir);
    const status = shard === 0 ? whole : await requireStatus(directory);
    const primary = status.operator?.primary ?? undefined;
    const address = addressOf(whole.gateway === undefined ? status : whole);
    if (primary === undefined || address === undefined) return undefined;
    const paths = pathsIn(directory);
    const { socket: socketPath } = memberDirectory(paths.process(primary));
    return {
      address,
      // Use the operator's account, as on Kubernetes, instead of root. If root created an admin
      // account, that account would inherit root's privilege restrictions (partial revokes).
      login: {
        socketPath,
        user: USERS.operator,
        password: readSecrets(paths.secrets).mysql.operator,
      },
      connect: (signal) => connect({ path: socketPath, signal }),
    };
  },
});

/** {@link localDatabases} of each shard. */
export const localHomes = (dataDir: string): readonly Databases[] =>
  Array.from({ length: storedShards(dataDir) }, (_, shard) => localDatabases(dataDir, shard));
