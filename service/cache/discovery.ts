import { readFileSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import type { Logger } from 'pino';
import { type Endpoint, parseEndpoints } from '../../common/mysql/members.ts';
import { watchDirectory } from '../../common/system/watch-directory.ts';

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
 * If the file is missing or invalid, the previous addresses stay in use.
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
  const hasChanged = (): boolean => {
    try {
      return take(readFileSync(file, 'utf8'));
    } catch (error) {
      logFailure(error);
      return false;
    }
  };
  const check = (): void => {
    if (hasChanged()) listener(current);
  };
  hasChanged();
  listener(current);
  watchDirectory(dirname(file), check, basename(file));
}
