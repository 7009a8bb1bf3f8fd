import { get } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../common/async/wait.ts';
import { API_PATH } from '../../common/names.ts';

/** The probe interval, which is also the resolution of the measurement. */
const EVERY_MS = 25;
const REQUEST_MS = 2000;
const FIRST_RESPONSE_MS = 30_000;
const AFTERWARD_MS = 200;

/**
 * Measures the longest outage around `action`, by probing on new connections. The drill's regular
 * clients cannot measure the outage, because they all hang on a frozen nginx.
 * @param url the address of the service, without a path
 * @throws TimeoutError when there is no response before or after the action
 */
export async function whileProbing<T>(
  url: string,
  now: () => number,
  action: () => Promise<T>,
): Promise<{ readonly result: T; readonly outageMs: number }> {
  const responses: number[] = [];
  const probe = (): void => {
    const options = { agent: false, signal: AbortSignal.timeout(REQUEST_MS) };
    get(`${url}${API_PATH}?limit=1`, options, (response) => {
      response.on('error', () => undefined).resume();
      if (response.statusCode === 200) responses.push(now());
    }).on('error', () => undefined);
  };
  const nextResponse = (): Promise<true> => {
    const count = responses.length;
    const wait = { what: `A response from ${url}`, timeoutMs: FIRST_RESPONSE_MS, everyMs: 5 };
    return until(wait, () => responses.length > count || null);
  };
  using _probing = setInterval(probe, EVERY_MS);
  await nextResponse();
  const result = await action();
  await sleep(AFTERWARD_MS);
  await nextResponse();
  const outageMs = responses.reduce(
    (longest, ms, index) => Math.max(longest, ms - (responses[index - 1] ?? ms)),
    0,
  );
  return { result, outageMs };
}
