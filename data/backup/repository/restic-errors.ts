import { isAbsolute } from 'node:path';
import type { ErrorCode } from '../../../common/errors/codes.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { RunError } from '../../../common/system/run.ts';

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

/** restic could not write to the repository, or to its own temporary files. */
export class FullError extends Problem {
  override readonly code = 'DISK_FULL';
  constructor(location: string, options?: ErrorOptions) {
    super(
      `The backup repository ${location} or the local disk is out of space. Free disk space. ` +
        'Uploads resume automatically.',
      options,
    );
  }
}

/** restic treats this as a temporary failure, although `init` would create the bucket. */
export const NO_BUCKET = /^Stat\(<config.*bucket does not exist/im;

/** See "Exit codes" in restic's manual. Any other failure exits with 1. */
const EXIT_CODES = { noRepository: 10, locked: 11, wrongPassword: 12 } as const;

const wrongPassword = (at: string, cause: unknown): Problem =>
  new Problem(
    `Wrong password for the backup repository ${at}. Set BACKUP_PASSWORD to the ` +
      'password that it was created with: the "backup" entry in secrets.json of the ' +
      'original data directory.',
    { code: 'BACKUP_PASSWORD_INVALID', cause },
  );

const FULL =
  /no space left|quota ?exceeded|exceeds?.{0,20} quota|disk full|insufficient ?storage|minimum free (?:disk|drive)/i;
const DENIED = /access ?denied|forbidden|key id|signature|permission denied/i;

/** Whether the storage has refused a request, so that waiting is unlikely to help. */
export const isRefusal = (reason: string): boolean => FULL.test(reason) || DENIED.test(reason);

const KNOWN_FAILURES: readonly (readonly [
  pattern: RegExp,
  code: ErrorCode,
  sentence: (location: string) => string,
])[] = [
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
    DENIED,
    'BACKUP_REPOSITORY_UNAVAILABLE',
    (at) =>
      `Access to the backup repository ${at} was denied. Check ` +
      (isAbsolute(at)
        ? 'the directory permissions.'
        : 'the credentials (for S3, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY) and their permissions.'),
  ],
];

/** restic prints this after an I/O, TLS or server error. */
const UNOPENED = /unable to open config file|^Stat\(<config/im;

const DAMAGED = new RegExp(
  'does not exist|not found|unknown blob|no matching|ciphertext' +
    '|invalid data|hash|not be read| errors|EOF',
  'i',
);

const REASON_LINES = 4;

/** Converts a restic failure into a Problem. Returns any other error unchanged. */
export function explained(error: unknown, location: string): unknown {
  if (!(error instanceof RunError)) return error;
  const { output, exitCode } = error;
  if (exitCode === EXIT_CODES.noRepository || NO_BUCKET.test(output))
    return new MissingError(location, { cause: error });
  if (exitCode === EXIT_CODES.wrongPassword) return wrongPassword(location, error);
  if (exitCode === EXIT_CODES.locked || output.includes('already locked')) {
    const message = `The backup repository ${location} is locked for maintenance. Retry in a minute.`;
    return new LockedError(message, { cause: error });
  }
  if (FULL.test(output)) return new FullError(location, { cause: error });
  const [, code = 'FAILED', sentence] =
    KNOWN_FAILURES.find(([pattern]) => pattern.test(output)) ?? [];
  if (sentence !== undefined) return new Problem(sentence(location), { code, cause: error });
  // In a directory, an early end of file means that the file is truncated.
  if (!isAbsolute(location) && /\bEOF\b/.test(output)) {
    return new Problem(
      `A transfer from the backup repository ${location} was cut off. Check the network and any ` +
        'proxy, and retry. If only one file keeps failing, it may be truncated on the server.',
      { code: 'BACKUP_REPOSITORY_UNAVAILABLE', cause: error },
    );
  }
  if (!UNOPENED.test(output) && DAMAGED.test(output)) {
    return new DamagedError(
      `The backup repository ${location} is corrupt. Recover its missing files if you ` +
        'can, and run npx holdfast backup repair. Otherwise set BACKUP_REPOSITORY to a new ' +
        'location, and keep this repository for its intact backups.',
      { cause: error },
    );
  }
  return unreadable(location, reasonIn(output), error);
}

/** Returns the paragraph with the error, on one line. Azure names the cause only in its later lines. */
function reasonIn(output: string): string {
  const text = output.trim().split('\n').map(messageOf).join('\n');
  // After a crash, the first paragraph has the reason and the rest is a stack trace.
  const [paragraph = ''] = text.slice(Math.max(text.search(/^Fatal: /m), 0)).split('\n\n', 1);
  const lines = paragraph.split('\n').filter((line) => !/^-+$/.test(line));
  return lines.slice(0, REASON_LINES).join('; ');
}

/** With `--json`, restic also prints its errors as JSON. */
function messageOf(line: string): string {
  const [, text] = /^\{.*?"message":("(?:[^"\\]|\\.)*")/.exec(line) ?? [];
  return text === undefined ? line : String(JSON.parse(text));
}

export const unreadable = (location: string, reason: string, cause?: unknown): Problem =>
  new Problem(
    `Accessing the backup repository ${location} failed: ${reason}. Check its disk or its server.`,
    {
      code: 'BACKUP_REPOSITORY_UNAVAILABLE',
      cause,
    },
  );
