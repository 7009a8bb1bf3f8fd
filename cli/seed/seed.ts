import { readConfig } from '../../common/config/environment.ts';
import { needsApi } from '../../common/deployment/database-only.ts';
import { Problem } from '../../common/errors/problem.ts';
import { connect } from '../../common/mysql-client/index.ts';
import { MEMBERS_SETTING, type MemberAddress } from '../../common/mysql/members.ts';
import { DATABASE, USERS } from '../../common/names.ts';
import { EXIT, print } from '../../common/terminal/command.ts';
import { requireStatus } from '../../platform/local/commands/running.ts';
import { readSecrets } from '../../platform/local/stack/data-directory.ts';
import { membersFrom, pathsIn } from '../../platform/local/stack/layout.ts';
import { seedRow } from './rows.ts';

interface SeedOptions {
  /** The number of rows to insert. */
  readonly rows: number;
  /** The random seed. The same seed generates the same rows, so a second run inserts duplicates. */
  readonly seed: number;
  /**
   * The stack's data directory. Ignored if MYSQL_MEMBERS and MYSQL_SERVICE_PASSWORD are both set.
   */
  readonly data: string;
}

/** Rows per transaction. A batch is a packet of about 150 kB, and commits in roughly 10 ms. */
const BATCH = 1000;
/** Milliseconds that each batch waits for a primary. */
const PRIMARY_TIMEOUT_MS = 60_000;

/** The MySQL members to connect to, and the service account's password. */
interface Destination {
  readonly members: readonly MemberAddress[];
  readonly password: string;
}

async function destinationOf(dataDir: string): Promise<Destination> {
  const { MYSQL_MEMBERS, MYSQL_SERVICE_PASSWORD: password } = process.env;
  if (MYSQL_MEMBERS !== undefined && password !== undefined)
    return { ...readConfig({ members: MEMBERS_SETTING }, process.env), password };
  const { basePort, databaseOnly } = await requireStatus(dataDir);
  if (databaseOnly === true) throw needsApi('holdfast seed');
  const { mysql } = readSecrets(pathsIn(dataDir).secrets);
  return { members: membersFrom(basePort), password: mysql.service };
}

const grouped = (value: number): string => value.toLocaleString('en-US');

/** `holdfast seed`: bulk-inserts realistic sample properties. */
export async function seed({ rows, seed: from, data }: SeedOptions): Promise<number> {
  const { members, password } = await destinationOf(data);
  const db = connect({ members, user: USERS.service, password, database: DATABASE, poolSize: 2 });
  const startedMs = performance.now();
  let done = 0;
  try {
    while (done < rows) {
      const batch = Array.from({ length: Math.min(BATCH, rows - done) }, (_, index) =>
        seedRow(from, done + index),
      );
      const values = [Object.keys(batch[0] ?? {}), batch.map((row) => Object.values(row))];
      const signal = AbortSignal.timeout(PRIMARY_TIMEOUT_MS);
      await db.write('INSERT INTO property (??) VALUES ?', values, { signal });
      const tenths = Math.floor((done / rows) * 10);
      done += batch.length;
      const hasMore = done < rows && Math.floor((done / rows) * 10) > tenths;
      if (hasMore) print(`${grouped(done)} of ${grouped(rows)} rows`);
    }
    return EXIT.ok;
  } catch (cause) {
    const { name, message } = cause as Error;
    const noPrimary =
      `No primary accepted writes for ${PRIMARY_TIMEOUT_MS / 1000} s. Check npx holdfast ` +
      'status, then retry.';
    throw new Problem(name === 'TimeoutError' ? noPrimary : message, { code: 'NO_PRIMARY', cause });
  } finally {
    const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
    print(`${grouped(done)} rows added in ${seconds} s`);
    await db.close();
  }
}
