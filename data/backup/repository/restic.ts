import { environment } from '../../../common/config/environment.ts';
import {
  type Output,
  type Program,
  RunError,
  type RunOptions,
  argvOf,
  run,
} from '../../../common/system/run.ts';
import { printable } from '../../../common/terminal/printable.ts';
import { FailedRequests } from './failed-requests.ts';
import { explained, isRefusal, NO_BUCKET } from './restic-errors.ts';

export interface RepositoryOptions {
  readonly restic: Program;
  /** A directory, `s3:…`, `sftp:…`, or any other location that restic supports. */
  readonly location: string;
  readonly password: string;
  /** Absolute path of restic's cache directory. */
  readonly cacheDir: string;
}

export interface ResticOptions extends Pick<RunOptions, 'cwd' | 'signal' | 'onLine'> {
  /** Whether the command can take hours, and so should outlast a short outage. */
  readonly isLong?: boolean;
  /** Called when a request to the storage backend has failed and will be repeated. */
  readonly onRetry?: (reason: string) => void;
  /** Called when restic fails to delete its lock. */
  readonly onLockLeft?: (() => void) | undefined;
}

/**
 * How often one request may fail. restic itself retries for 15 minutes, with delays that double from
 * a second to a minute, and would hide the cause for that long. These take about 7 s and 2 min.
 */
const MAX_FAILURES = { short: 4, long: 8 } as const;
/** restic ignores SIGTERM while a system call blocks. This leaves it time to remove its lock. */
const KILL_AFTER_MS = 15_000;
/** restic still exits with 0 after this. */
const LOCK_LEFT = /^Remove\(<lock\/\w+>\) failed/;

/** Reads `.env` each time, because it may have the storage backend's rotated credentials. */
function variablesFor(options: RepositoryOptions): Readonly<Record<string, string>> {
  const { restic, location, password, cacheDir } = options;
  const given = Object.entries(environment()).flatMap(([name, value]) =>
    value === undefined ? [] : [[name, value]],
  );
  return {
    ...Object.fromEntries(given),
    ...restic.env,
    RESTIC_REPOSITORY: location,
    RESTIC_PASSWORD: password,
    RESTIC_CACHE_DIR: cacheDir,
    RESTIC_PROGRESS_FPS: '2',
    // Clear these variables, which would take precedence over those above.
    RESTIC_REPOSITORY_FILE: '',
    RESTIC_PASSWORD_FILE: '',
    RESTIC_PASSWORD_COMMAND: '',
  };
}

/**
 * Runs one restic command.
 * @throws Problem that names the cause and the remedy
 */
export async function runRestic(
  repository: RepositoryOptions,
  args: readonly string[],
  { isLong = false, onRetry, onLockLeft, ...options }: ResticOptions = {},
): Promise<Output> {
  const givenUp = new AbortController();
  const retries = new FailedRequests();
  const onErrorLine = (line: string): void => {
    if (LOCK_LEFT.test(line)) onLockLeft?.();
    const retry = retries.read(line);
    if (retry === undefined) return;
    const { request, reason, count, output } = retry;
    const most = MAX_FAILURES[isLong && !isRefusal(reason) ? 'long' : 'short'];
    if (count < most && !NO_BUCKET.test(line)) return onRetry?.(printable(reason));
    if (request.startsWith('Remove(<lock/')) onLockLeft?.();
    givenUp.abort(new RunError(line, output));
  };
  const signal = AbortSignal.any([givenUp.signal, ...(options.signal ? [options.signal] : [])]);
  const env = variablesFor(repository);
  try {
    const output = await run(argvOf(repository.restic, args), {
      ...options,
      env,
      signal,
      onErrorLine,
      killAfterMs: KILL_AFTER_MS,
    });
    // `forget` and `prune` exit with 0 even if they cannot delete a file.
    if (/^unable to remove/m.test(output.stderr))
      throw new RunError('A deletion failed.', output.stderr);
    return output;
  } catch (error) {
    options.signal?.throwIfAborted();
    throw explained(givenUp.signal.reason ?? error, repository.location);
  }
}
