import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { USERS } from '../../common/names.ts';
import { asRoot } from '../../operator/testing/root.ts';
import { operator, primary, watchEvents, within } from '../../operator/testing/shared-cluster.ts';
import { clientOf } from '../../operator/testing/status.ts';
import { startMembers, type TestMember } from '../harness/servers.ts';

const LIMIT = { timeout: 170_000 };
const client = await clientOf(operator);
const outside = await startMembers({ count: 1, settings: { serverId: 99 } });
after(outside.stop);
const source = outside.members[0] ?? assert.fail();

const replicate = (member: TestMember, channel: string): Promise<void> =>
  member.run(
    `CHANGE REPLICATION SOURCE TO SOURCE_HOST = '${source.host}', SOURCE_PORT = ${source.port},
      SOURCE_USER = '${USERS.replication}', SOURCE_PASSWORD = '${outside.passwords.replication}',
      SOURCE_SSL = 0, GET_SOURCE_PUBLIC_KEY = 1 FOR CHANNEL '${channel}'`,
    `START REPLICA FOR CHANNEL '${channel}'`,
  );

/**
 * Waits until the operator reports the cluster as degraded, with a reason that starts with
 * `finding`.
 * @returns the SQL that the reason suggests as a fix
 */
async function reported(finding: string): Promise<string> {
  const { decision } = await client.statusWhen(
    finding,
    (status) => status.situation === 'degraded' && !!status.decision?.reason.startsWith(finding),
  );
  return /, run (.*CHANNEL '\w*')/.exec(decision?.reason ?? '')?.[1] ?? assert.fail();
}

const healthy = () => client.statusWhen('health', ({ situation }) => situation === 'healthy');

async function switchOverWithChannel(): Promise<{ old: TestMember; remedy: string }> {
  const old = primary();
  const finding = `${old.name} has the replication channel 'feed'`;
  await replicate(old, 'feed');
  await reported(finding);
  await client.order('/switchover');
  assert.notEqual(primary(), old);
  return { old, remedy: await reported(finding) };
}

test(
  'reports a primary that replicates from a server outside the cluster on its default channel',
  LIMIT,
  async () => {
    await replicate(primary(), '');
    await asRoot(
      primary(),
      await reported(`the primary ${primary().name} replicates from outside`),
    );
    await healthy();
  },
);

test(
  'keeps reporting an extra replication channel after a switchover, until the suggested SQL is run',
  LIMIT,
  async () => {
    const { old, remedy } = await switchOverWithChannel();
    await asRoot(old, remedy);
    await healthy();
  },
);

test(
  "when an extra replication channel writes to a replica, the replica is re-seeded, and the operator's event names that channel",
  LIMIT,
  async () => {
    const events = watchEvents();
    await switchOverWithChannel();
    await source.run('SET GLOBAL read_only = OFF', 'CREATE DATABASE fed');
    await within(90_000, 'the re-seed', () => events().includes('was re-seeded'));
    assert.match(events(), /which removes its replication channel 'feed'/);
    await healthy();
  },
);
