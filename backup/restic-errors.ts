import type { ErrorCode } from '../common/errors/codes.ts';
import { Problem } from '../common/errors/problem.ts';
import { RunError } from '../common/system/run.ts';

/* What restic says when it fails, and what a person should know and do. */

/** The repository is locked for a moment, as while it is tidied up: to be tried again. */
export class LockedError extends Problem {
  override name = 'LockedError';
  override readonly code = 'BACKUP_REPOSITORY_LOCKED';
}

/** Something in the repository is missing, or not as it was written. */
export class DamagedError extends Problem {
  override readonly code = 'BACKUP_CORRUPT';
}

/** The place can be read, and has no repository. */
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

const TROUBLES: readonly (readonly [
  said: RegExp,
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
    /no space left|quota exceeded|disk full/i,
    'DISK_FULL',
    (at) =>
      `The backup repository ${at} or the local disk is out of space. Free disk space. ` +
      'Uploads resume automatically.',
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

/** restic says this of a missing repository, and also after an I/O, TLS or server error. */
const UNOPENED = /^.*unable to open config file.*$/im;
/** How its backends report a missing file. */
const ABSENT = /no such file|(?:does not|doesn't) exist|not ?found|[ (=]404\b/i;

const DAMAGED = new RegExp(
  'does not exist|not found|unknown blob|no matching|ciphertext' +
    '|invalid data|hash|not be read| errors|EOF',
  'i',
);

/** @returns a Problem with one sentence; anything but an error of restic as it is */
export function explained(error: unknown, location: string): unknown {
  if (!(error instanceof RunError)) return error;
  const { output } = error;
  if (output.includes('already locked')) {
    const message = `The backup repository ${location} is locked for maintenance. Retry in a minute.`;
    return new LockedError(message, { cause: error });
  }
  const [, code = 'FAILED', sentence] = TROUBLES.find(([said]) => said.test(output)) ?? [];
  if (sentence !== undefined) return new Problem(sentence(location), { code, cause: error });
  const [unopened] = UNOPENED.exec(output) ?? [];
  if (ABSENT.test(unopened?.replaceAll(location, '') ?? ''))
    return new MissingError(location, { cause: error });
  if (unopened === undefined && DAMAGED.test(output)) {
    return new DamagedError(
      `The backup repository ${location} is corrupt. Recover its missing files if you ` +
        'can. Otherwise set BACKUP_REPOSITORY to a new location, and keep this repository ' +
        'for its intact backups.',
      { cause: error },
    );
  }
  const lines = output.trim().split('\n');
  // A program that crashes says why at first, and then where.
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
