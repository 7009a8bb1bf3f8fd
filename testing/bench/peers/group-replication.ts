import { randomUUID } from 'node:crypto';
import type { RowDataPacket } from 'mysql2/promise';
import { until } from '../../../common/async/wait.ts';
import { LOOPBACK } from '../../../common/names.ts';
import { programOf } from '../../../common/system/processes.ts';
import { freePorts } from '../../../drills/harness/ports.ts';
import { createApplication } from '../servers/application.ts';
import type { TestBed } from '../servers/test-bed.ts';
import type { Cluster, PeerMember, Topology } from './cluster.ts';
import { type Group, metadataRoute, type Ports } from './router-metadata.ts';
import { startRouter } from './router.ts';
import { ADMIN, startServer } from './stock.ts';

const MEMBERS = 3;
const ONLINE_MS = 120_000;

const optionsOf = ({ name, ports }: Group, own: Ports): string => `
gtid_mode = ON
enforce_gtid_consistency = ON
report_host = ${LOOPBACK}
plugin_load_add = group_replication.so
group_replication_group_name = ${name}
group_replication_start_on_boot = OFF
# InnoDB Cluster's default. XCOM would listen on all interfaces.
group_replication_communication_stack = MYSQL
group_replication_ssl_mode = DISABLED
group_replication_local_address = ${LOOPBACK}:${own.sql}
group_replication_group_seeds = ${ports.map(({ sql }) => `${LOOPBACK}:${sql}`).join(',')}
group_replication_recovery_get_public_key = ON
# The fastest setting. The five seconds until a member is suspected cannot be configured.
group_replication_member_expel_timeout = 0
# Router receives the group's notifications over the X Protocol.
mysqlx = ON
mysqlx_bind_address = ${LOOPBACK}
mysqlx_port = ${own.x}
mysqlx_socket = ../mysqlx.sock`;

/** Three members in single-primary mode, behind MySQL Router. */
export const groupReplication = (testBed: TestBed): Promise<Cluster> =>
  testBed.part('group replication', async () => {
    testBed.say('starting Group Replication and MySQL Router');
    const group = { name: randomUUID(), ports: await reserve() };
    const start = (own: Ports) => startServer(testBed, own.sql, optionsOf(group, own));
    const members = await Promise.all(group.ports.map(start));
    for (const member of members) await join(member, member === members[0]);
    using root = await (await untilOnline(members, testBed.signal)).root();
    const password = await createApplication(root);
    const endpoint = await startRouter(
      testBed,
      password,
      await metadataRoute(testBed, root, group),
    );
    const healthy = async (): Promise<Topology> => {
      for (const [index, own] of group.ports.entries()) {
        if (programOf(members[index]?.pid ?? 0) !== '') continue;
        members[index] = await start(own);
        await join(members[index], false);
      }
      const primary = await untilOnline(members, testBed.signal);
      const replicas = members.filter((member) => member !== primary);
      return { primary, replicas, endpoint, pids: members.map(({ pid }) => pid) };
    };
    return { password, healthy };
  });

async function reserve(): Promise<readonly Ports[]> {
  const ports = await freePorts(MEMBERS * 2);
  return Array.from({ length: MEMBERS }, (_, index) => {
    const [sql = 0, x = 0] = ports.slice(index * 2);
    return { sql, x };
  });
}

async function join(member: PeerMember, isFirst: boolean): Promise<void> {
  using root = await member.root();
  await root.query('SET GLOBAL group_replication_bootstrap_group = ?', [isFirst]);
  await root.query(
    `CHANGE REPLICATION SOURCE TO SOURCE_USER = ?, SOURCE_PASSWORD = ?
    FOR CHANNEL 'group_replication_recovery'`,
    [ADMIN.user, ADMIN.password],
  );
  await root.query('START GROUP_REPLICATION');
  await root.query('SET GLOBAL group_replication_bootstrap_group = OFF');
}

/** Waits until all members of the group are ONLINE. @returns the primary */
const untilOnline = (members: readonly PeerMember[], signal: AbortSignal): Promise<PeerMember> =>
  until(
    { what: 'Waiting for all members of the group', timeoutMs: ONLINE_MS, signal },
    async () => {
      for (const member of members) {
        using root = await member.root();
        const [[row]] = await root.query<RowDataPacket[]>(
          `SELECT COUNT(*) AS online, @@super_read_only AS readOnly
        FROM performance_schema.replication_group_members WHERE member_state = 'ONLINE'`,
        );
        if (row?.['online'] === MEMBERS && row['readOnly'] === 0) return member;
      }
      return null;
    },
  );
