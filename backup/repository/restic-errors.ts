import { isAbsolute } from 'node:path';
import type { ErrorCode } from '../../common/errors/codes.ts';
import { Problem } from '../../common/errors/problem.ts';
import { RunError } from '../../common/system/run.ts';

/* Translates restic's error output into errors that give the cause and the remedy. */

/** The repository is temporarily locked, for example by a prune. The operation can be retried. */
export class LockedError extends Problem {
  override name = 'LockedError';
  override readonly code = 'BACKUP_REPOSITORY_LOCKED';
}

/** Data in the repository is missing or corrupt. */
export class DamagedError extends Problem {
  override readonly code = 'BACKUP_CORRUPT';
}

/** The location is accessible but contains no repository. */
export class MissingError extends Problem {
  override readonly code = 'BACKUP_REPOSITORY_UNAVAILABLE';
  constructor(location: string, options?: ErrorOptions) {
    super(
      `There is no backup repository in ${location}. Mount its disk, or correct ` +
        'BACKUP_REPOSITORY.',
      options,
    );
  }
}

const outOfSpace = (at: string): string =>
  `The backup repository ${at} or the local disk is out of space. Free disk space. ` +
  'Uploads resume automatically.';

/** Whether restic crashed. Version 0.14 sometimes does on a full volume, without naming the cause. */
export const isCrash = (error: unknown): boolean =>
  error instanceof RunError && /^panic: /m.test(error.output);

export const fullRepository = (location: string, cause: unknown): Problem =>
  new Problem(outOfSpace(location), { code: 'DISK_FULL', cause });

const KNOWN_FAILURES: readonly (readonly [
  pattern: RegExp,
  code: ErrorCode,
  sentence: (location: string) => string,
])[] = [
  [
    /wrong password|no key found/i,
    'BACKUP_PASSWORD_INVALID',
    (at) =>
      `Wrong password for the backup repository ${at}. Set BACKUP_PASSWORD to the ` +
      'password that it was created with: the "backup" entry in secrets.json of the ' +
      'original data directory.',
  ],
  [
    /no space left|quota ?exceeded|disk full|insufficient ?storage|minimum free (?:disk|drive)/i,
    'DISK_FULL',
    outOfSpace,
  ],
  [
    /read-only file system/i,
    'BACKUP_REPOSITORY_UNAVAILABLE',
    (at) =>
      `The backup repository ${at} is on a read-only file system. Remount it read-write. ` +
      'Uploads resume automatically.',
  ],
  [
    /sftp session/i,
    'BACKUP_REPOSITORY_UNAVAILABLE',
    (at) =>
      `The backup repository ${at} cannot be reached over SFTP. Check that the server is ` +
      'up and that ssh connects without a prompt (known host key, no passphrase). ' +
      'Uploads resume automatically.',
  ],
  [
    /dial tcp|connection (refused|reset|closed)|no such host|timeout|unreachable|ssh: /i,
    'BACKUP_REPOSITORY_UNAVAILABLE',
    (at) =>
      `The backup repository ${at} cannot be reached. Check its server and the network. ` +
      'Uploads resume automatically.',
  ],
  [
    /access ?denied|forbidden|key id|signature|permission denied/i,
    'BACKUP_REPOSITORY_UNAVAILABLE',
    (at) =>
      `Access to the backup repository ${at} was denied. Check the directory permissions ` +
      'or the credentials (for S3, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY).',
  ],
];

/** restic prints this for a missing repository, but also after an I/O, TLS or server error. */
const UNOPENED = /^.*unable to open config file.*$/im;
/** Matches the messages with which restic's storage backends report a missing file. */
const ABSENT = /no such file|(?:does not|doesn't) exist|not ?found|[ (=]404\b/i;

const DAMAGED = new RegExp(
  'does not exist|not found|unknown blob|no matching|ciphertext' +
    '|invalid data|hash|not be read| errors|EOF',
  'i',
);

/** Converts a restic failure into a Problem. Returns any other error unchanged. */
export function explained(error: unknown, location: string): unknown {
  if (!(error instanceof RunError)) return error;
  const { output } = error;
  if (output.includes('already locked')) {
    const message = `The backup repository ${location} is locked for maintenance. Retry in a minute.`;
    return new LockedError(message, { cause: error });
  }
  const [, code = 'FAILED', sentence] =
    KNOWN_FAILURES.find(([pattern]) => pattern.test(output)) ?? [];
  if (sentence !== undefined) return new Problem(sentence(location), { code, cause: error });
  const [unopened] = UNOPENED.exec(output) ?? [];
  if (ABSENT.test(unopened?.replaceAll(location, '') ?? ''))
    return new MissingError(location, { cause: error });
  // In a directory, an early end of file means that the file is truncated.
  if (!isAbsolute(location) && /\bEOF\b/.test(output)) {
    return new Problem(
      `A transfer from the backup repository ${location} was cut off. Check the network and any ` +
        'proxy, and retry. If only one file keeps failing, it may be truncated on the server.',
      { code: 'BACKUP_REPOSITORY_UNAVAILABLE', cause: error },
    );
  }
  if (unopened === undefined && DAMAGED.test(output)) {
    return new DamagedError(
      `The backup repository ${location} is corrupt. Recover its missing files if you ` +
        'can, and run npx holdfast backup repair. Otherwise set BACKUP_REPOSITORY to a new ' +
        'location, and keep this repository for its intact backups.',
      { cause: error },
    );
  }
  const lines = output.trim().split('\n');
  // After a crash, the first line has the reason and the rest is a stack trace.
  const reason = lines.find((line) => line.startsWith('Fatal: ')) ?? lines[0];
  return unreadable(location, reason ?? '', error);
}

export const unreadable = (location: string, reason: string, cause?: unknown): Problem =>
  new Problem(
    `Accessing the backup repository ${location} failed: ${reason}. Check its disk or its server.`,
    {
      code: 'BACKUP_REPOSITORY_UNAVAILABLE',
      cause,
    },
  );
