/*
 * A one-shot program that waits for a primary, loads its time zone tables (time-zones.ts, with rows
 * from time-zone-rows.ts) and exits. The parent process retries it after a failure.
 */

import { readConfig, MYSQL_CA_SETTING, passwordSetting } from '../../../config/environment.ts';
import { encryptionBy } from '../../../mysql-client/connections/encryption.ts';
import { SILENT } from '../../../mysql-client/log.ts';
import { WatchedTopology } from '../../../mysql-client/topology/topology.ts';
import { MEMBERS_SETTING } from '../../../mysql/members.ts';
import { USERS } from '../../../names.ts';
import { loadTimeZones } from './time-zones.ts';

const { members, ca, service, migration } = readConfig(
  {
    members: MEMBERS_SETTING,
    ca: MYSQL_CA_SETTING,
    service: passwordSetting('service'),
    migration: passwordSetting('migration'),
  },
  process.env,
);
process.once('disconnect', () => process.exit(1));
const encryption = encryptionBy(ca);
const topology = new WatchedTopology({
  targets: members.map((member) => ({
    member,
    user: USERS.service,
    password: service,
    encryption,
  })),
  poolSize: 1,
  log: SILENT,
});
const { pool } = await topology.waitForPrimary(new AbortController().signal);
try {
  // These writes must stop if the primary is demoted. So use the schema migration account: MySQL
  // blocks that account during a demotion, but does not block the operator's account.
  const account = { user: USERS.migration, password: migration, encryption };
  const count = await loadTimeZones({ member: pool.member, ...account });
  if (count > 0) process.stdout.write(`Loaded ${count} time zones on ${pool.member.name}.\n`);
  process.exit(0);
} catch (error) {
  process.stderr.write(`Loading the time zones failed, and will be retried: ${String(error)}\n`);
  process.exit(1);
}
