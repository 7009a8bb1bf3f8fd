import {
  operatorToken,
  type OperatorResponse,
  type OperatorCommand,
} from '../../../common/deployment/operator-api.ts';
import { NotRunningError, Problem } from '../../../common/errors/problem.ts';
import { ask, fetchJson, type HttpResponse } from '../../../common/system/http.ts';
import { isAlive } from '../../../common/system/processes.ts';
import type { StackStatus } from '../../status/view.ts';
import { shardDirectories } from '../shards/paths.ts';
import { readSecrets } from '../stack/data-directory.ts';
import { baseOf, pathsIn, portsFrom } from '../stack/layout.ts';
import { readRecord, runningRecord, type SupervisorRecord } from '../supervisor/record.ts';

const STATUS_TIMEOUT_MS = 5000;

/** Names of the processes that a killed supervisor left running on a data directory. */
export const leftoversOn = (dataDir: string): readonly string[] =>
  shardDirectories(dataDir).flatMap((directory, shard) =>
    (readRecord(pathsIn(directory).record)?.processes ?? [])
      .filter(isAlive)
      .map(({ name }) => (shard === 0 ? name : `shard-${shard}/${name}`)),
  );

/** The message, with a remedy, for a data directory on which no stack is running. */
export function notRunning(dataDir: string): string {
  const left = leftoversOn(dataDir).join(', ');
  if (left === '')
    return (
      `holdfast is not running with the data directory ${dataDir}. Start it with npx ` +
      'holdfast start.'
    );
  return (
    `The supervisor process of ${dataDir} was killed and left orphaned processes: ` +
    `${left}. Run npx holdfast start to restart with the same data, or npx holdfast stop ` +
    'to stop them.'
  );
}

/**
 * Returns the supervisor's record of the stack that runs on a data directory.
 * @throws NotRunningError if no stack is running there
 */
export function requireRunning(dataDir: string): SupervisorRecord {
  const record = runningRecord(pathsIn(dataDir).record);
  if (record === undefined) throw new NotRunningError(notRunning(dataDir));
  return record;
}

/**
 * The status of the stack on a data directory.
 * @throws NotRunningError if no stack is running, or Problem if its supervisor does not respond
 */
export async function requireStatus(dataDir: string): Promise<StackStatus> {
  const {
    statusPort: port,
    supervisor: { pid },
  } = requireRunning(dataDir);
  try {
    return (await fetchJson(port, '/status', STATUS_TIMEOUT_MS)) as StackStatus;
  } catch (cause) {
    const text =
      `The supervisor (pid ${pid}) is not responding on port ${port}. Retry, or stop it ` +
      'with npx holdfast stop.';
    throw new Problem(text, { code: 'UNAVAILABLE', cause });
  }
}

/**
 * Sends a command to the operator of a running stack.
 * @throws NotRunningError if no stack is running
 * @throws Problem if the operator does not respond or refuses the command. A refusal includes the
 * operator's reason.
 */
export async function sendToOperator(
  dataDir: string,
  { path, body, timeoutMs }: OperatorCommand,
): Promise<OperatorResponse> {
  const { operator: port } = portsFrom(baseOf(requireRunning(dataDir).statusPort));
  const token = operatorToken(readSecrets(pathsIn(dataDir).secrets).mysql.operator);
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  const sent = body === undefined ? {} : { body: JSON.stringify(body) };
  const request = { method: 'POST', path, headers, ...sent } as const;
  const response = await ask(port, request, AbortSignal.timeout(timeoutMs)).catch(
    (cause: unknown) => {
      throw new Problem(noResponse(cause, port, timeoutMs), { code: 'UNAVAILABLE', cause });
    },
  );
  const { ok, ...result } = parsed(response, port);
  if (!ok) throw new Problem(result.text, { code: 'OPERATION_REFUSED' });
  return result;
}

function noResponse(error: unknown, port: number, timeoutMs: number): string {
  const { name, code } = error as NodeJS.ErrnoException;
  if (code === 'ECONNREFUSED') {
    return (
      `The operator is not responding on port ${port}. It restarts automatically. Retry ` +
      'in a moment, or check npx holdfast logs operator.'
    );
  }
  const isLate = name === 'AbortError' || name === 'TimeoutError';
  const what = isLate
    ? `did not respond within ${timeoutMs / 1000} s`
    : 'exited before it responded';
  return `The operator ${what}. Run npx holdfast status to see whether the command took effect.`;
}

type Parsed = OperatorResponse & { readonly ok: boolean };

function parsed({ status, body }: HttpResponse, port: number): Parsed {
  try {
    const response = JSON.parse(body) as { readonly ok?: unknown; readonly text?: unknown };
    const { ok, text } = response;
    if (typeof text === 'string' && text !== '') return { ...response, ok: ok === true, text };
  } catch {
    // A response that is not JSON cannot be from the operator, so fall through to the error below.
  }
  throw new Problem(
    `The response on port ${port} (HTTP ${status}) is not from an operator of this ` +
      'version. Run npx holdfast stop, then npx holdfast start.',
    { code: 'UNSUPPORTED_VERSION' },
  );
}
