import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type GtidSet, formatGtidSet } from '../../../common/gtid/set.ts';
import type { Member } from '../../../common/mysql-client/connections/connections.ts';
import { USERS } from '../../../common/names.ts';
import { type Program, argvOf } from '../../../common/system/run.ts';
import type { Access } from '../members/members.ts';
import { dumpBinlogs } from './binlog-dump.ts';

/**
 * The server ID of the binlog client. It must differ from every member's, because a source
 * disconnects a replica whose ID is reused.
 */
const SERVER_ID = 4000;
/** The number of trailing characters to keep from mysqlbinlog's stderr. */
const STDERR_TAIL = 2000;
/**
 * The interval between disk space checks. It is short because a stream that is catching up fills
 * the disk quickly.
 */
const GUARD_EVERY_MS = 200;
/**
 * The longest GTID set that is passed to mysqlbinlog, in characters. Linux limits an argument to
 * 128 KiB. An option file would not help, because its lines are limited to 4 KiB.
 */
const LONGEST_ARGUMENT = 100_000;

export interface StreamOptions {
  readonly mysqlbinlog: Program | undefined;
  readonly member: Member;
  readonly access: Access;
  /** The transactions to exclude, because they are already archived. */
  readonly without: GtidSet;
  /** The path prefix of the output files. It must be unique to this stream. */
  readonly prefix: string;
  /** Polled on a timer while the stream runs. Returning true stops the stream. */
  readonly isDiskFull?: () => boolean;
}

/** Continuously downloads a member's binlogs into files. */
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
        // The directory no longer exists. Ignore the error here, because the binlog archive reports
        // it.
      }
    }, GUARD_EVERY_MS);
    try {
      this.#ending = await (options.mysqlbinlog === undefined ||
      formatGtidSet(options.without).length > LONGEST_ARGUMENT
        ? dumpBinlogs({ ...options, serverId: SERVER_ID }, signal)
        : runMysqlbinlog(options.mysqlbinlog, options, signal));
    } catch (error) {
      this.#ending = signal.aborted ? '' : String(error);
    } finally {
      clearInterval(guard);
    }
  }

  /** The stream's error output once it has ended, or undefined while it is running. */
  get ending(): string | undefined {
    return this.#ending;
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#ended;
  }
}

/** Runs mysqlbinlog until it exits, and returns the tail of its stderr. */
async function runMysqlbinlog(
  mysqlbinlog: Program,
  { member, access, without, prefix }: StreamOptions,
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
    // Force TCP, because mysqlbinlog would otherwise use the default Unix socket for the host
    // `localhost`.
    '--protocol=TCP',
    `--host=${member.host}`,
    `--port=${member.port}`,
    `--user=${USERS.replication}`,
    ...(access.encryption === undefined
      ? ['--ssl-mode=DISABLED', '--get-server-public-key']
      : ['--ssl-mode=VERIFY_IDENTITY', `--ssl-ca=${access.caFile}`]),
  ]);
  // Pass an empty binlog name. With a name, the server would not check that it still has all the
  // transactions that the archive lacks, and could silently leave a gap.
  const child = spawn(program, [...args, ''], {
    stdio: ['ignore', 'ignore', 'pipe'],
    // Pass the password in the environment, because the command line is visible to every user of
    // the machine.
    env: { ...process.env, ...mysqlbinlog.env, MYSQL_PWD: access.replication },
  });
  signal.addEventListener('abort', () => child.kill('SIGKILL'));
  let output = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    output = `${output}${text}`.slice(-STDERR_TAIL);
  });
  await once(child, 'close');
  return output.trim();
}
