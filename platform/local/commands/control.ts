import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { createInterface } from 'node:readline';
import { ConfigError } from '../../../common/config/environment.ts';
import { printWarnings } from '../../../common/config/warnings.ts';
import { operatorToken } from '../../../common/deployment/operator-api.ts';
import type { Store } from '../../../common/deployment/store.ts';
import type { ErrorCode } from '../../../common/errors/codes.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { LOOPBACK } from '../../../common/names.ts';
import type { Logins } from '../../../data/migrate/state.ts';
import type { RecordStore } from '../../maintenance/record.ts';
import { readSecrets } from '../stack/data-directory.ts';
import { loginFile, recordFile } from '../stack/file-store.ts';
import { pathsIn } from '../stack/layout.ts';
import type { ReloadReport } from '../stack/reload.ts';
import { requireRunning } from './running.ts';

type Operation = 'reload' | 'upgrade' | 'operation' | 'migration';

async function* reportsOf(
  data: string,
  operation: Operation,
  body: object,
): AsyncGenerator<ReloadReport> {
  const { statusPort: port } = requireRunning(data);
  const token = operatorToken(readSecrets(pathsIn(data).secrets).mysql.supervisor);
  const sent = request({
    host: LOOPBACK,
    port,
    method: 'POST',
    path: `/${operation}`,
    agent: false,
    headers: { authorization: `Bearer ${token}` },
  });
  sent.end(JSON.stringify(body));
  try {
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}`);
    for await (const line of createInterface(response)) yield JSON.parse(line) as ReloadReport;
  } catch (cause) {
    throw new Problem(
      `The ${operation} request to the supervisor failed (${(cause as Error).message}). Stop and start the stack${operation === 'reload' ? ' to apply the configuration' : ', then run the command again'}.`,
      { cause, code: 'UNAVAILABLE' },
    );
  }
}

/**
 * Sends a command to the supervisor of a running stack, and reports the command's progress.
 * @returns the supervisor's summary
 * @throws NotRunningError if the stack is not running, ConfigError for invalid settings, or Problem
 * for any other failure
 */
export async function tellSupervisor(
  data: string,
  operation: Operation,
  body: object,
  onStep: (step: string) => void,
): Promise<string> {
  for await (const report of reportsOf(data, operation, body)) {
    if ('step' in report) onStep(report.step);
    else if ('warning' in report) printWarnings([report.warning]);
    else if ('done' in report) return report.done;
    else if (report.problems === undefined)
      throw new Problem(report.error, { code: report.code as ErrorCode });
    else throw new ConfigError(report.problems);
  }
  throw new Problem(
    operation === 'reload'
      ? 'The stack stopped during the reload. Its next start uses the new configuration.'
      : 'The stack stopped during the request. Start it, then run the command again.',
    { code: 'UNAVAILABLE' },
  );
}

/**
 * The CLI's access to a file of a running stack: it reads directly, and writes through the
 * supervisor.
 */
const supervisedStore = <T>(data: string, operation: Operation, file: Store<T>): Store<T> => ({
  async read() {
    requireRunning(data);
    return await file.read();
  },
  write: async (value, version) =>
    (await tellSupervisor(data, operation, { value, version }, () => undefined)) === 'written',
});

export const localRecord = (data: string): RecordStore =>
  supervisedStore(data, 'operation', recordFile(data));

export const localLogins = (data: string): Store<Logins> =>
  supervisedStore(data, 'migration', loginFile(data));
