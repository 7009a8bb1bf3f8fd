import { TEST_PASSWORDS } from '../../../testing/harness/servers.ts';
import { DATABASE as database, USERS } from '../../names.ts';
import { type Client, type ClientOptions, type Migration, connect } from '../index.ts';

const SERVICE = { user: USERS.service, password: TEST_PASSWORDS.service, database };
const MIGRATION = { user: USERS.migration, password: TEST_PASSWORDS.migration, database };

/** Connects to a test cluster with the service account. */
export const clientOf = (members: ClientOptions['members'], more?: Partial<ClientOptions>) =>
  connect({ members, ...SERVICE, ...more });

export const applyMigrations = (db: Client, ...migrations: readonly Migration[]): Promise<void> =>
  db.migrate(migrations, { account: MIGRATION, signal: AbortSignal.timeout(30_000) });
