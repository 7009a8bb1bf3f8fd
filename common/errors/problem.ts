import type { CodedErrorOptions, ErrorCode } from './codes.ts';

/** An error that the user can fix. Its message is printed as full sentences, without a stack. */
export class Problem extends Error {
  override name = 'Problem';
  readonly code: ErrorCode;
  constructor(message: string, options: CodedErrorOptions = {}) {
    super(message, options);
    this.code = options.code ?? 'FAILED';
  }
}

const PERMISSION_DENIED =
  'permission denied. Correct its owner or permissions, or choose another directory';

const DISK_REMEDIES: Readonly<Record<string, string>> = {
  ENOSPC: 'the disk is full. Free disk space and retry',
  EDQUOT: 'the disk quota is exceeded. Free disk space and retry',
  EACCES: PERMISSION_DENIED,
  EPERM: PERMISSION_DENIED,
  EROFS: 'the file system is read-only. Choose another directory',
  ENOENT: 'no such file or directory. Check the path',
  EEXIST: 'a file exists where a directory is expected. Move it, or choose another directory',
  ENOTDIR: 'a file exists where a directory is expected. Move it, or choose another directory',
  EISDIR: 'a directory exists where a file is expected. Move it, or choose another directory',
  ELOOP: 'too many levels of symbolic links. Choose another directory',
  ENAMETOOLONG: 'the path is too long. Choose another directory',
};

/**
 * Converts a file system error into a Problem with a remedy. Returns any other error unchanged.
 * @param operation what failed, such as `Writing the settings of mysql-0`
 * @param path the file or directory
 */
export function diskProblem(error: unknown, operation: string, path: string): unknown {
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  const remedy = DISK_REMEDIES[code];
  if (remedy === undefined) return error;
  return new Problem(`${operation} in ${path} failed: ${remedy}.`, {
    cause: error,
    code: ['ENOSPC', 'EDQUOT'].includes(code) ? 'DISK_FULL' : 'FILE_ACCESS',
  });
}

/** Whether the output of a program says that the disk is full. */
export const saysDiskFull = (output: string): boolean =>
  /no space left on device|error number 28\b|enough free space|_FILE_FULL/i.test(output);

/** A command needs a running stack, and there is none. */
export class NotRunningError extends Problem {
  override name = 'NotRunningError';
  override readonly code = 'NOT_RUNNING';
}
