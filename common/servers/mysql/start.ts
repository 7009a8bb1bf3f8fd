import { rmSync, writeFileSync } from 'node:fs';
import { diskProblem } from '../../errors/problem.ts';
import { argvOf } from '../../system/run.ts';
import { accountStatements, monitorStatements, type Passwords } from './accounts.ts';
import { runOnFiles } from './files.ts';
import { initFile } from './init-file.ts';
import { initializeMember, type Initialization } from './initialize.ts';
import { wantsLowerCaseNames } from './name-case.ts';
import { releaseReserveForStart, volumeMiBOf } from './reserve.ts';
import { restoredPart } from './restored.ts';
import { type Peers, rewindMember } from './rewind.ts';
import { renderSettings, type MemberSettings } from './settings.ts';
import { defaultZoneStatements } from './time-zones/default-time-zone.ts';

/** The exit code with which mysqld asks for a restart, after CLONE and RESTART. */
export const RESTART_CODE = 16;

export interface MemberStart extends Omit<Initialization, 'lowerCaseNames'> {
  readonly passwords: Passwords;
  /** The password of mysqld_exporter's account. Without it, there is no such account. */
  readonly monitorPassword?: string | undefined;
  readonly settings: MemberSettings;
  /** The process that restarts mysqld after {@link RESTART_CODE}. */
  readonly supervisorPid: number;
  /**
   * The other members, which are queried to decide whether to roll back this member's
   * unacknowledged transactions after a crash. If omitted, that step is skipped.
   */
  readonly peers?: Peers | undefined;
}

/** The command line and environment for one start of mysqld. */
export interface PreparedMember {
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** Log messages that describe the actions taken to prepare the start. */
  readonly events: readonly string[];
  /**
   * True for the first start after a CLONE. In that start, mysqld accepts no connections, and exits
   * so that it can be restarted.
   */
  readonly endsByItself: boolean;
}

/**
 * Prepares a member's files for a start. mysqld must be stopped. Safe to interrupt and repeat.
 * @throws Problem if the data belongs to another MySQL series, or cannot be written
 */
export async function prepareMember(member: MemberStart): Promise<PreparedMember> {
  const { mysqld, directory, passwords, settings, supervisorPid, peers, signal } = member;
  const lowerCaseNames = wantsLowerCaseNames(settings.config);
  const released = await releaseReserveForStart(directory);
  const initialized = await initializeMember({ ...member, lowerCaseNames });
  const [restoredOptions, restoredZone] = await Promise.all([
    restoredPart(directory, 'options', settings.config),
    restoredPart(directory, 'zone', settings.config),
  ]);
  const monitor =
    member.monitorPassword === undefined ? [] : [monitorStatements(member.monitorPassword)];
  const statements = initFile({
    accounts: [accountStatements(passwords), ...monitor].join('\n'),
    defaultZone: defaultZoneStatements(settings.config) || restoredZone,
  });
  try {
    const text = renderSettings(
      { volumeMiB: volumeMiBOf(directory.root), restoredOptions, ...settings },
      process.getuid?.(),
    );
    writeFileSync(directory.settings, text, { mode: 0o600 });
    writeFileSync(directory.accounts, statements, { mode: 0o600 });
    // Remove the socket and lock file that a killed mysqld leaves behind. The lock file blocks a
    // start if the PID in it has been reused.
    for (const left of [directory.socket, `${directory.socket}.lock`])
      rmSync(left, { force: true });
  } catch (error) {
    throw diskProblem(error, 'Writing the configuration of a MySQL member', directory.root);
  }
  const rewound = peers === undefined ? [] : await rewindMember(directory, peers, signal);
  const prepare = 'prepare_start "$1/first-start.sql" && printf "%s" "$more"';
  const { lines: more, events } = await runOnFiles(directory, prepare);
  const files = [`--defaults-file=${directory.settings}`, `--datadir=${directory.data}`];
  return {
    argv: argvOf(mysqld, [...files, ...more]),
    env: { ...mysqld.env, MYSQLD_PARENT_PID: String(supervisorPid) },
    events: [...released, ...initialized, ...rewound, ...events],
    endsByItself: more.length > 0,
  };
}
