import { readShardNumber } from '../common/config/shard-access.ts';
/**
 * The migration program: applies pending migrations (migrations.ts), restores missing change feed
 * triggers (repair-triggers.ts), prepares the shard (shards/), and exits. It runs separately so
 * that the service has no password with DDL privileges, and an attacker in the service cannot drop
 * a table.
 */
import { createLog } from '../common/log.ts';
import { connect } from '../common/mysql-client/index.ts';
import { DATABASE, USERS } from '../common/names.ts';
import { WRONG_SETTINGS, orExit, readMigrationConfig } from './config.ts';
import { MIGRATIONS } from './migrations.ts';
import { triggerRepairs } from './repair-triggers.ts';
import { NotThisShard, shardMigrations } from './shards/prepare.ts';

// Exit when the parent process is gone, because nothing else would stop this one.
process.once('disconnect', () => process.exit());
process.channel?.unref();

const { members, servicePassword, migrationPassword, ca, logLevel } = orExit(readMigrationConfig);
const shard = orExit(readShardNumber);
const db = connect({
  members,
  user: USERS.service,
  password: servicePassword,
  database: DATABASE,
  ca,
  poolSize: 1,
  log: createLog('migrations', logLevel),
});
const options = {
  account: { user: USERS.migration, password: migrationPassword, database: DATABASE },
  signal: new AbortController().signal,
};
await db.migrate(MIGRATIONS, options);
const repairs = await triggerRepairs(db.topology, options.signal);
if (repairs.length > 0) await db.migrate(repairs, options);
try {
  if (shard !== undefined)
    await db.migrate(await shardMigrations(db, shard, options.signal), options);
} catch (error) {
  if (!(error instanceof NotThisShard)) throw error;
  process.stderr.write(`${error.message}\n`);
  process.exitCode = WRONG_SETTINGS;
}
await db.close();
