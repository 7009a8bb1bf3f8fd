import { statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { quoted, shellCommand, supervisorClient } from '../../../common/servers/mysql/client.ts';
import { type MemberDirectory, runOnFiles } from '../../../common/servers/mysql/files.ts';
import { emptyDataIn } from '../../../common/servers/mysql/initialize.ts';
import type { Programs } from '../programs/programs.ts';
import { olderPart } from '../supervisor/log-file.ts';
import type { Ending, Recovery } from '../supervisor/spec.ts';

/*
 * Detects corrupt data on a local MySQL member, and moves it aside so that the member can be
 * re-seeded. The logic is in common/servers/mysql/damage.sh, which the pods also use.
 */

/** The options of {@link MemberRepair}. */
export interface RepairOptions {
  readonly directory: MemberDirectory;
  readonly logFile: string;
  readonly programs: Pick<Programs, 'mysqld' | 'mysql'>;
  readonly cacheDir: string;
  readonly lowerCaseNames?: boolean;
  /** Admin ports of the other members. */
  readonly peers: readonly number[];
  /** The supervisor account's current password. */
  readonly password: () => string;
  /** The interval between damage checks of a running mysqld, in milliseconds. */
  readonly everyMs: number;
}

const SCRIPT = join(import.meta.dirname, '../../../common/servers/mysql/damage.sh');
/**
 * The count of consecutive failures is reset once mysqld has been responding for this many
 * milliseconds.
 */
const HEALTHY_MS = 30_000;
/**
 * The delay before diagnosing a crash, in milliseconds, so that the scripts do not take CPU from
 * the failover.
 */
const FAILOVER_MS = 250;
/** The exit status that a shell reports for SIGKILL. */
const KILLED = 137;

const statOf = (path: string): { readonly size: number; readonly mtimeMs: number } =>
  statSync(path, { throwIfNoEntry: false }) ?? { size: 0, mtimeMs: 0 };

/**
 * Diagnoses why a member's mysqld fails. Corrupt data is moved aside for a re-seed, unless it might
 * hold the last copy of a write.
 */
export class MemberRepair implements Recovery {
  readonly everyMs: number;
  readonly #options: RepairOptions;
  #problem = '';
  #failures = 0;
  /**
   * The size of mysqld's log when mysqld last started, and the time of the last log rotation before
   * that start.
   */
  #began = { offset: 0, rotatedAt: 0 };
  #reviewedSize = -1;

  constructor(options: RepairOptions) {
    this.#options = options;
    this.everyMs = options.everyMs;
  }

  get problem(): string | undefined {
    return this.#problem === '' ? undefined : this.#problem;
  }

  starting(): void {
    const { logFile } = this.#options;
    this.#began = { offset: statOf(logFile).size, rotatedAt: statOf(olderPart(logFile)).mtimeMs };
  }

  async mustStop(signal: AbortSignal): Promise<boolean> {
    const { size } = statOf(this.#options.logFile);
    if (size === this.#reviewedSize && this.#problem === '') return false;
    this.#reviewedSize = size;
    return (await this.#review('review_running', '', signal)).repair === 'yes';
  }

  async failed(ending: Ending, signal: AbortSignal): Promise<readonly string[]> {
    const { respondedMs, wasKilled, error = '' } = ending;
    if (respondedMs > 0) await sleep(FAILOVER_MS, undefined, { signal });
    this.#failures = respondedMs > HEALTHY_MS ? 1 : this.#failures + 1;
    const call = `review_failure ${this.#failures} ${wasKilled ? KILLED : 1}`;
    const { repair, events } = await this.#review(call, error, signal);
    if (repair === 'done') this.#failures = 0;
    return events;
  }

  async #review(
    call: string,
    error: string,
    signal: AbortSignal,
  ): Promise<{ readonly repair: string; readonly events: readonly string[] }> {
    const { directory, password } = this.#options;
    const commands = `${this.#definitions()}\n${call}; printf '%s\\n' "=$repair" "$problem"`;
    const env = { problem: this.#problem, error, MYSQL_PWD: password() };
    const {
      lines: [repair = '', ...problem],
      events,
    } = await runOnFiles(directory, commands, { env, signal });
    this.#problem = problem.join(' ');
    return { repair: repair.slice(1), events };
  }

  /** The shell variables and functions that damage.sh requires its caller to define. */
  #definitions(): string {
    const {
      directory,
      logFile,
      programs: { mysqld, mysql },
      cacheDir,
      lowerCaseNames,
      peers,
    } = this.#options;
    const older = olderPart(logFile);
    const logs = statOf(older).mtimeMs === this.#began.rotatedAt ? [logFile] : [older, logFile];
    const client = supervisorClient(mysql);
    return `. ${quoted([SCRIPT])}; peers='${peers.join(' ')}' shell_prefix=
      output() { cat ${quoted(logs)} | tail -c +${this.#began.offset + 1}; printf '%s\\n' "$error"
      } 2>/dev/null
      ask() { printf '%s\\n' "$2" | ${client} "--port=$1"; }
      make_empty() { cp -R ${quoted([emptyDataIn(cacheDir, { mysqld, lowerCaseNames })])} "$1"; }
      mysqld_with() {
        rm -f ${quoted([directory.socket, `${directory.socket}.lock`])}
        ${shellCommand(mysqld, [`--defaults-file=${directory.settings}`])} "$@"
      }`;
  }
}
