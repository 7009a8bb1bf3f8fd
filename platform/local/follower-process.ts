/*
 * The follower process, which copies an external MySQL server's data and changes during a migration
 * (data/migrate/). It rereads the cluster's password for each connection.
 */
import { serveFollower } from '../../data/migrate/process/serve.ts';
import { localDatabases } from './databases/adapter.ts';
import { loginFile } from './stack/file-store.ts';

const { FOLLOWER_DATA: dataDir = '', FOLLOWER_PORT: port } = process.env;
const { assignment } = (await loginFile(dataDir).read()).value;
if (assignment !== undefined)
  await serveFollower(assignment, localDatabases(dataDir, assignment.shard).primary, Number(port));
