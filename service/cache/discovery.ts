import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import type { Logger } from 'pino';
import { type Endpoint, parseEndpoints } from '../../common/mysql/members.ts';

const POLL_MS = 1000;

/** Where a list of addresses comes from. */
export interface AddressSource {
  /** The addresses to use until the file has a valid list. */
  readonly initial: readonly Endpoint[];
  /**
   * Path of a file with `HOST:PORT` entries, separated by commas or line breaks. Empty for none.
   */
  readonly file: string;
}

export const addressOf = ({ host, port }: Endpoint): string => `${host}:${port}`;

/**
 * Calls the listener with the current addresses, and again whenever the address file changes them.
 * The file is polled, because Kubernetes updates a mounted file by replacing a symbolic link, which
 * a file watcher would miss. If the file is missing or invalid, the previous addresses stay in use.
 */
export function followAddresses(
  { initial, file }: AddressSource,
  log: Pick<Logger, 'info' | 'warn'>,
  listener: (endpoints: readonly Endpoint[]) => void,
): void {
  if (file === '') return listener(initial);
  let current = initial;
  let lastProblem = '';
  const take = (text: string): boolean => {
    const endpoints = parseEndpoints(text.trim().replaceAll(/[\s,]+/g, ','));
    const addresses = endpoints.map(addressOf);
    lastProblem = '';
    if (addresses.join() === current.map(addressOf).join()) return false;
    log.info({ addresses }, 'The Redis addresses changed');
    current = endpoints;
    return true;
  };
  const logFailure = (error: unknown): void => {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code !== 'ENOENT' && message !== lastProblem)
      log.warn({ err: error, file }, 'Cannot read the Redis addresses; keeping the current ones');
    lastProblem = message;
  };
  const poll = async (): Promise<void> => {
    try {
      if (take(await readFile(file, 'utf8'))) listener(current);
    } catch (error) {
      logFailure(error);
    }
    setTimeout(() => void poll(), POLL_MS).unref();
  };
  try {
    take(readFileSync(file, 'utf8'));
  } catch (error) {
    logFailure(error);
  }
  listener(current);
  void poll();
}
