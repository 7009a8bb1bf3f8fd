import assert from 'node:assert/strict';
import { appendFileSync, existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { CACHE_DIR } from '../../../common/paths.ts';
import { type MemberDirectory, memberDirectory } from '../../../common/servers/mysql/files.ts';
import { prepareMember } from '../../../common/servers/mysql/start.ts';
import { RunError, run } from '../../../common/system/run.ts';
import { freePorts } from '../../../drills/harness/ports.ts';
import { largeGtidSet } from '../../../testing/fixtures/gtids.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { openReplication } from '../../../testing/harness/replication.ts';
import { TEST_PASSWORDS, startMembers, testPrograms } from '../../../testing/harness/servers.ts';
import { MemberRepair } from './repair.ts';

/* Tests the diagnosis of startup failures with a real mysqld. */

const LIMIT = { timeout: 300_000 };
const programs = await testPrograms();

/** Breaks a new member, and starts it once. */
async function failToStart(
  t: TestContext,
  harm: (directory: MemberDirectory) => void,
  others?: readonly number[],
): Promise<{ readonly directory: MemberDirectory; readonly repair: MemberRepair }> {
  const directory = memberDirectory(temporaryDirectory('holdfast-damage-'));
  const [port = 0, adminPort = 0, ...peers] = await freePorts(4);
  const { argv, env } = await prepareMember({
    mysqld: programs.mysqld,
    directory,
    cacheDir: CACHE_DIR,
    passwords: TEST_PASSWORDS,
    settings: { host: '127.0.0.1', port, adminPort, serverId: 1, members: 3 },
    supervisorPid: process.pid,
  });
  harm(directory);
  const logFile = join(directory.root, 'log');
  const repair = new MemberRepair({
    directory,
    logFile,
    programs,
    cacheDir: CACHE_DIR,
    peers: others ?? peers,
    everyMs: 1000,
    password: () => TEST_PASSWORDS.supervisor,
  });
  const { signal } = t;
  repair.starting();
  const failure: unknown = await run(argv, { env, signal }).catch((error: unknown) => error);
  assert.ok(failure instanceof RunError);
  writeFileSync(logFile, failure.output);
  return { directory, repair };
}

/**
 * Makes a member fail to start while no other member runs, and returns the diagnosis after three
 * failures. Asserts that the member's data is kept.
 */
async function diagnose(
  t: TestContext,
  harm: (directory: MemberDirectory) => void,
): Promise<string> {
  const { directory, repair } = await failToStart(t, harm);
  const { signal } = t;
  for (let failures = 0; failures < 3; failures += 1) {
    assert.equal(repair.problem, undefined);
    assert.deepEqual(await repair.failed({ respondedMs: 0, wasKilled: false }, signal), []);
  }
  assert.ok(existsSync(join(directory.data, 'mysql.ibd')));
  assert.deepEqual(
    readdirSync(directory.root).filter((name) => /damaged|aside/.test(name)),
    [],
  );
  return repair.problem ?? '';
}

test(
  'a mysqld that fails to start because of an invalid option is not diagnosed as having damaged data',
  LIMIT,
  async (t) => {
    assert.match(
      await diagnose(t, ({ settings }) => appendFileSync(settings, 'no_such_option = 1\n')),
      /^fails to start: .*unknown variable 'no_such_option=1'.*does not start with empty data either/,
    );
  },
);

test(
  'a mysqld that fails to start for lack of memory is not diagnosed as having damaged data',
  LIMIT,
  async (t) => {
    // Makes the buffer pool allocation fail without using memory, by requesting one chunk larger than
    // the address space.
    const pool =
      'innodb_buffer_pool_instances = 1\ninnodb_buffer_pool_size = 200T\n' +
      'innodb_buffer_pool_chunk_size = 200T\n';
    assert.match(
      await diagnose(t, ({ settings }) => appendFileSync(settings, pool)),
      /^fails to start: \[ERROR\].*Give it more memory/,
    );
  },
);

test(
  "a leftover `set-aside` request file does not cause a member's data directory to be moved when the data later becomes corrupt",
  LIMIT,
  async (t) => {
    const problem = await diagnose(t, ({ root, data }) => {
      writeFileSync(join(root, 'set-aside'), '');
      writeFileSync(join(data, 'binlog.index'), './binlog.000007\n');
    });
    assert.match(problem, /^has damaged data: \[ERROR\].*last copy.*touch \S+\/set-aside$/);
  },
);

test(
  "a member's corrupt data is moved aside for a re-seed, even if the other members have huge GTID sets (25,000 tags)",
  LIMIT,
  async (t) => {
    const { members, stop } = await startMembers({ count: 2 });
    t.after(() => stop());
    await openReplication(members);
    const declared = `+${largeGtidSet(crypto.randomUUID())}`;
    for (const member of members) await member.run(`SET GLOBAL gtid_purged = '${declared}'`);
    const { directory, repair } = await failToStart(
      t,
      ({ data }) => writeFileSync(join(data, 'ibdata1'), 'damage'),
      members.map(({ adminPort }) => adminPort),
    );
    for (let failures = 0; failures < 3; failures += 1)
      await repair.failed({ respondedMs: 0, wasKilled: false }, t.signal);
    const copies = readdirSync(directory.root).filter((name) => name.startsWith('data-damaged-'));
    assert.equal(copies.length, 1, repair.problem ?? '');
  },
);
