import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type GtidSet, formatGtidSet } from '../common/gtid/set.ts';
import { USERS } from '../common/names.ts';
import { type Program, argvOf } from '../common/system/run.ts';
import type { Member } from '../mysql-client/connections.ts';
import { dumpBinlogs } from './binlog-dump.ts';
import type { Access } from './members.ts';

/** No member has this server_id: a source ends the stream of another client with the same one. */
const SERVER_ID = 4000;
/** Characters that are kept of what it says. */
const SAID = 2000;
/** A stream that is catching up writes as fast as the disk allows, ms. */
const GUARD_EVERY_MS = 200;
/**
 * The longest GTID set that is passed to mysqlbinlog, in characters. Linux limits an argument to
 * 128 KiB, and a line of an option file is limited to 4 KiB.
 */
const LONGEST_ARGUMENT = 100_000;

/** What {@link Stream} needs. */
export interface StreamOptions {
  readonly mysqlbinlog: Program;
  readonly member: Member;
  readonly access: Access;
  /** Everything that is there already. */
  readonly without: GtidSet;
  /** The beginning of the paths that it writes to. No two streams may share one. */
  readonly prefix: string;
  /** Polled while it runs, whatever becomes of its files. True ends it. */
  readonly isDiskFull?: () => boolean;
}

/** Writes the binlogs of a member into files, as they grow. */
export class Stream {
  readonly member: Member;
  readonly #stopped = new AbortController();
  readonly #ended: Promise<void>;
  #ending: string | undefined;

  constructor(options: StreamOptions) {
    this.member = options.member;
    this.#ended = this.#run(options);
  }

  async #run(options: StreamOptions): Promise<void> {
    const { signal } = this.#stopped;
    const guard = setInterval(() => {
      try {
        if (options.isDiskFull?.()) this.#stopped.abort();
      } catch {
        // The directory is gone, which the archive reports.
      }
    }, GUARD_EVERY_MS);
    try {
      this.#ending = await (formatGtidSet(options.without).length > LONGEST_ARGUMENT
        ? dumpBinlogs({ ...options, serverId: SERVER_ID }, signal)
        : runMysqlbinlog(options, signal));
    } catch (error) {
      this.#ending = signal.aborted ? '' : String(error);
    } finally {
      clearInterval(guard);
    }
  }

  /** What it said when it ended; undefined while it runs. */
  get ending(): string | undefined {
    return this.#ending;
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#ended;
  }
}

/** @returns the end of its standard error, once it has exited */
async function runMysqlbinlog(
  { mysqlbinlog, member, access, without, prefix }: StreamOptions,
  signal: AbortSignal,
): Promise<string> {
  const [program = '', ...args] = argvOf(mysqlbinlog, [
    '--no-defaults',
    '--read-from-remote-source=BINLOG-DUMP-GTIDS',
    '--raw',
    '--stop-never',
    `--connection-server-id=${SERVER_ID}`,
    `--exclude-gtids=${formatGtidSet(without)}`,
    `--result-file=${prefix}`,
    // Otherwise the host `localhost` would mean the default socket.
    '--protocol=TCP',
    `--host=${member.host}`,
    `--port=${member.port}`,
    `--user=${USERS.replication}`,
    ...(access.encryption === undefined
      ? ['--ssl-mode=DISABLED', '--get-server-public-key']
      : ['--ssl-mode=VERIFY_IDENTITY', `--ssl-ca=${access.caFile}`]),
  ]);
  // An empty name at the end: given one, the source does not look whether it still has all that
  // is missing, and leaves a gap without a word.
  const child = spawn(program, [...args, ''], {
    stdio: ['ignore', 'ignore', 'pipe'],
    // On the command line everybody on the machine could read the password.
    env: { ...process.env, ...mysqlbinlog.env, MYSQL_PWD: access.replication },
  });
  signal.addEventListener('abort', () => child.kill('SIGKILL'));
  let said = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    said = `${said}${text}`.slice(-SAID);
  });
  await once(child, 'close');
  return said.trim();
}
