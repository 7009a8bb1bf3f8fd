import { rmSync } from 'node:fs';
import { escape } from 'mysql2';
import { DATABASE, USERS } from '../../common/names.ts';
import { assemble } from '../../operator/assemble.ts';
import { openSession, type Login, type AdminSession } from '../../operator/mysql/session.ts';
import type { RawStatus } from '../../operator/mysql/status/raw-status.ts';
import {
  rawStatusIn,
  STATUS_STATEMENT,
  STATUS_STATEMENT_WITHOUT_ROW,
} from '../../operator/mysql/status/status.ts';
import { CLOCK } from '../../operator/operator.ts';
import { purgeBinlogs, startCluster, type TestCluster, writeInto } from '../harness/cluster.ts';
import type { TestMember } from '../harness/servers.ts';
import { NO_TALLY } from '../simulation/environment/operators.ts';
import { platformOf, type Stage } from './stage.ts';

const STATUS_MS = 1000;

/** A test cluster of three real MySQL servers, against which the simulated members are compared. */
export interface RealStage extends Stage {
  readonly makeTable: () => Promise<void>;
  readonly stop: () => Promise<void>;
}

/** Starts three real members, which are empty and closed to clients. */
export async function startRealStage(): Promise<RealStage> {
  const cluster = await startCluster();
  const { members, passwords } = cluster;
  // Clear `peers` to disable rewinds (dropping a failed primary's unacknowledged commits).
  // Otherwise, a restarted primary would wait for the operator's rewind command, and no operator
  // runs here.
  for (const member of members) member.peers = undefined;
  const login = { user: USERS.operator, password: passwords.operator };
  const serviceLogin = { user: USERS.service, password: passwords.service };
  const { context } = assemble({
    platform: platformOf(members),
    login,
    replicationPassword: passwords.replication,
    clock: CLOCK,
    tally: NO_TALLY,
    open: openSession,
    listen: () => undefined,
  });
  const waiting: AdminSession[] = [];
  const { status, endProbes } = probesOf(cluster, login);
  const makeTable = (): Promise<void> =>
    memberOf(cluster, 0).run(
      `CREATE TABLE ${DATABASE}.conformance (value VARCHAR(64) NOT NULL PRIMARY KEY)`,
    );
  const stop = async (): Promise<void> => {
    context.locks.close();
    for (const session of waiting) session.end();
    endProbes();
    await cluster.stop();
  };
  return {
    context,
    serviceLogin,
    open: openSession,
    writeStatement: `INSERT INTO ${DATABASE}.conformance (value) VALUES (?)`,
    waiting,
    status,
    makeTable,
    stop,
    purge: (index) => purgeBinlogs(memberOf(cluster, index)),
    wipe: (index) => wipe(cluster, memberOf(cluster, index)),
    occupy: (index, keys) => occupy(memberOf(cluster, index), keys),
    kill: (index) => memberOf(cluster, index).kill('SIGKILL'),
    freeze: (index) => memberOf(cluster, index).freeze(),
    thaw: (index) => memberOf(cluster, index).thaw(),
  };
}

/** Queries the members' status, using one persistent connection per member. */
function probesOf(
  cluster: TestCluster,
  login: Login,
): {
  readonly status: Stage['status'];
  readonly endProbes: () => void;
} {
  const probes = new Map<number, AdminSession>();
  const status = async (index: number): Promise<RawStatus | undefined> => {
    try {
      const session =
        probes.get(index)?.alive === true
          ? probes.get(index)
          : await openSession({
              member: memberOf(cluster, index),
              login,
              via: 'admin',
              deadlineMs: STATUS_MS,
            });
      if (session === undefined) return undefined;
      probes.set(index, session);
      const rows = await session
        .query(STATUS_STATEMENT, STATUS_MS)
        .catch(() => session.query(STATUS_STATEMENT_WITHOUT_ROW, STATUS_MS));
      return rawStatusIn(rows[0]);
    } catch {
      probes.get(index)?.end();
      probes.delete(index);
      return undefined;
    }
  };
  return {
    status,
    endProbes: () => {
      for (const session of probes.values()) session.end();
    },
  };
}

async function wipe({ down }: TestCluster, { name, directory, kill }: TestMember): Promise<void> {
  down.add(name);
  await kill('SIGKILL');
  rmSync(directory.data, { recursive: true, force: true });
  down.delete(name);
}

function occupy(member: TestMember, keys: readonly string[]): Promise<void> {
  const rows = escape(keys.map((key) => [key]));
  const insert = `INSERT IGNORE INTO ${DATABASE}.conformance (value) VALUES ${rows}`;
  return writeInto(member, 'SET SESSION sql_log_bin = 0', insert);
}

const memberOf = ({ member }: TestCluster, index: number): TestMember => member(`mysql-${index}`);
