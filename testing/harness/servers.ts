import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { USERS } from '../../common/names.ts';
import { CACHE_DIR } from '../../common/paths.ts';
import type { Account, Passwords } from '../../common/servers/mysql/accounts.ts';
import { memberDirectory, type MemberDirectory } from '../../common/servers/mysql/files.ts';
import { killOnRequest, type Peers } from '../../common/servers/mysql/rewind.ts';
import type { MemberSettings } from '../../common/servers/mysql/settings.ts';
import {
  prepareMember,
  RESTART_CODE,
  type MemberStart,
  type PreparedMember,
} from '../../common/servers/mysql/start.ts';
import { askMysqldToEnd } from '../../common/servers/mysql/stop.ts';
import { endGroup } from '../../common/system/processes.ts';
import type { Program } from '../../common/system/run.ts';
import { freePorts } from '../../drills/harness/ports.ts';
import { connectSql, type SqlSession } from '../../drills/harness/sql.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { findPrograms, type Programs } from '../../platform/local/programs/programs.ts';
import { ServerProcess, startGuardian, type Guardian, type TestSignal } from './process.ts';

/** Finds the real server binaries, and downloads any that are missing. */
export const testPrograms = (): Promise<Programs> =>
  findPrograms({ cacheDir: CACHE_DIR, report: () => undefined });

/** The members of a test. */
export interface TestMembers {
  readonly members: readonly TestMember[];
  /** The password of each account. All members use the same passwords. */
  readonly passwords: Passwords;
  /** Kills all members and deletes their directories. Safe to call more than once. */
  readonly stop: () => Promise<void>;
}

/**
 * Starts empty members that do not accept clients yet. They are killed when the test process exits,
 * but tests should still call `stop` in an `after` hook.
 * @param options.count the number of members, normally 3
 * @param options.settings overrides for all members
 */
export async function startMembers({
  count,
  settings = {},
}: {
  readonly count: number;
  readonly settings?: Partial<MemberSettings>;
}): Promise<TestMembers> {
  const { mysqld } = await testPrograms();
  const guardian = startGuardian('mysql');
  const ports = await freePorts(count * 2);
  const start = async (_: unknown, index: number): Promise<TestMember> => {
    const [port = 0, adminPort = 0] = ports.slice(index * 2);
    const member = new TestMember(guardian, mysqld, `mysql-${index}`, {
      host: '127.0.0.1',
      port,
      adminPort,
      serverId: index + 1,
      members: count,
      bufferPoolMiB: 32,
      ...settings,
    });
    await member.start();
    return member;
  };
  try {
    const members = await Promise.all(Array.from({ length: count }, start));
    return { members, passwords: TEST_PASSWORDS, stop: guardian.end };
  } catch (error) {
    await guardian.end();
    throw error;
  }
}

/** One real mysqld. */
export class TestMember {
  readonly name: string;
  readonly host: string;
  readonly port: number;
  readonly adminPort: number;
  readonly directory: MemberDirectory;
  readonly dataDir: string;
  /**
   * How this member reaches the other members at startup. After a crash, the member uses them to
   * find out which unreplicated transactions to truncate from its binary log. If undefined, nothing
   * is truncated.
   */
  peers: Peers | undefined;
  readonly #server: ServerProcess;
  readonly #log: string;
  readonly #start: MemberStart;
  #events: readonly string[] = [];

  constructor(guardian: Guardian, mysqld: Program, name: string, settings: MemberSettings) {
    this.name = name;
    this.host = settings.host;
    this.port = settings.port;
    this.adminPort = settings.adminPort;
    this.directory = memberDirectory(join(guardian.directory, name));
    this.dataDir = this.directory.data;
    this.#log = join(guardian.directory, `${name}.log`);
    this.#server = new ServerProcess(guardian, this.#log);
    const { directory } = this;
    const { pid: supervisorPid } = process;
    this.#start = {
      mysqld,
      directory,
      cacheDir: CACHE_DIR,
      passwords: TEST_PASSWORDS,
      settings,
      supervisorPid,
    };
  }

  /** The PID, which is also the process group ID, or 0 if mysqld is not running. */
  get pid(): number {
    return this.#server.pid;
  }

  /** Settles when mysqld has ended. */
  get ended(): Promise<unknown> {
    return this.#server.ended;
  }

  /**
   * The messages logged while setting up the data directory before mysqld last started, and whether
   * those messages show a re-seed. After a CLONE, mysqld starts twice, so the messages cover both
   * starts.
   */
  get prepared(): { readonly events: readonly string[]; readonly reseeded: boolean } {
    const events = this.#events;
    return { events, reseeded: events.some((text) => text.includes('a new server_uuid')) };
  }

  /** Sends a signal. For SIGTERM and SIGKILL, waits until mysqld has exited. */
  readonly kill = (signal: TestSignal): Promise<void> => this.#server.kill(signal);
  readonly freeze = (): Promise<void> => this.kill('SIGSTOP');
  readonly thaw = (): Promise<void> => this.kill('SIGCONT');

  /** Opens a connection, by default to the admin port. The caller must close it. */
  readonly connect = async (
    account: Exclude<Account, 'root'>,
    {
      port: which = 'admin',
      database,
    }: {
      readonly port?: 'admin' | 'normal';
      readonly database?: string;
    } = {},
  ): Promise<SqlSession> => {
    const port = which === 'admin' ? this.adminPort : this.port;
    const login = {
      user: USERS[account],
      password: TEST_PASSWORDS[account],
      connectTimeout: 2000,
    };
    const to = { host: this.host, port, ...login, allowPublicKeyRetrieval: true };
    return await connectSql(database === undefined ? to : { ...to, database });
  };

  /** Runs statements in a new session of the operator's account. */
  readonly run = async (...statements: readonly string[]): Promise<void> => {
    using connection = await this.connect('operator');
    for (const statement of statements) await connection.query(statement);
  };

  /** Logs in as root, over the socket and without a role. The caller ends the connection. */
  readonly connectAsRoot = (): Promise<SqlSession> =>
    connectSql({
      socketPath: this.directory.socket,
      user: 'root',
      password: TEST_PASSWORDS.root,
      multipleStatements: true,
    });

  /** Stops mysqld the same way as the supervisor. */
  readonly stop = async (): Promise<'ended' | 'refused' | 'killed'> => {
    const { pid, ended } = this.#server;
    if (pid === 0) return 'ended';
    const { mysql } = await testPrograms();
    const access = { mysql, adminPort: this.adminPort, password: TEST_PASSWORDS.supervisor };
    const ask = (one: number): Promise<void> => askMysqldToEnd(access, one);
    return endGroup({ pid, ended, timeoutMs: 8000, ask });
  };

  /** Starts mysqld the same way as the supervisor, and waits until it accepts logins. */
  readonly start = async (): Promise<void> => {
    const { name } = this;
    this.#events = [];
    if ((await this.#spawn()).endsByItself) {
      const [code] = (await this.ended) as readonly unknown[];
      if (code !== RESTART_CODE) throw new Error(`${name} was killed in its start after a CLONE`);
      await this.#spawn();
    }
    await waitFor(`${name} to serve`, async () => {
      if (this.#server.running) (await this.connect('supervisor')).destroy();
      return true;
    });
    if (this.#server.running) return;
    const log = readFileSync(this.#log, 'utf8').slice(-2000);
    throw new Error(`${name} ended instead of serving: ${log}`);
  };

  async #spawn(): Promise<PreparedMember> {
    const prepared = await prepareMember({ ...this.#start, peers: this.peers });
    this.#events = [...this.#events, ...prepared.events];
    this.#server.spawn(prepared.argv, prepared.env);
    const over = new AbortController();
    void this.ended.then(() => over.abort());
    void killOnRequest(this.directory, this.pid, over.signal);
    return prepared;
  }
}

export const TEST_PASSWORDS: Passwords = {
  root: 'test-root',
  operator: 'test-operator',
  replication: 'test-replication',
  service: 'test-service',
  migration: 'test-migration',
  supervisor: 'test-supervisor',
};
