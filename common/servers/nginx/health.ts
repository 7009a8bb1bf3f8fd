import {
  SELF_TEST_PATH,
  TEST_READ_PATH,
  timedGet,
  type SelfTest,
  type Target,
} from '../../health/self-test.ts';
import type { NginxSettings } from './settings.ts';
import { literal } from './syntax.ts';
import { watchdogVariables } from './watchdog.ts';

/** The marker file in nginx's directory that signals an imminent shutdown or withdrawal. */
export const LEAVING = 'leaving';

const PAUSED = 'paused';
/** The problem of an nginx that was paused. If it lasts, the watchdog has died. */
export const REFUSES_WRITES = 'refuses writes, because it was paused or its watchdog has stopped';
export const CUT_OFF = 'cannot connect to any API process';

/** Fails the health check before nginx closes its socket, so that no new connections arrive. */
function whenLeaving({ directory, isWithdrawn }: NginxSettings): string {
  if (isWithdrawn === true) return '\n      return 503;';
  return `
      if (-f ${literal(`${directory}/${LEAVING}`)}) {
        return 503;
      }`;
}

/**
 * Renders the `server` block of the health port. The self-test opens a new connection to Koa, since
 * only that tells a broken route from a slow Koa. Its attempts fit in the self-test's timeout.
 */
export const healthServer = (settings: NginxSettings, address: string): string => `  server {
    listen ${address}:${settings.healthPort};
    default_type text/plain;
    access_log off;${watchdogVariables(settings)}
    # Keep new clients away until writes are accepted again.
    if ($was_paused) {
      return 503 "${PAUSED}";
    }
    location = /healthz {${whenLeaving(settings)}
      return 200 "ok\\n";
    }
    proxy_set_header Host localhost;
    proxy_connect_timeout 200ms;
    location = ${SELF_TEST_PATH} {
      proxy_pass http://web_unpooled/healthz;
      proxy_read_timeout 200ms;
      proxy_next_upstream_timeout 450ms;
      error_log stderr crit;
      add_header X-Connect-Times $upstream_connect_time always;
      add_header X-Response-Times $upstream_response_time always;${settings.cacheSeconds === 0 ? '' : '\n      add_header X-Cache-Off $cache_off always;'}
    }
    location = ${TEST_READ_PATH} {
      proxy_pass http://web_unpooled;
      proxy_read_timeout 1200ms;
      proxy_next_upstream error timeout http_503;
    }
  }`;

/** Parses nginx's list of seconds for each attempt, in which `-` stands for none. */
const millisecondsIn = (header: unknown): readonly number[] =>
  (String(header).match(/\d+\.\d+/g) ?? []).map((seconds) => Number(seconds) * 1000);

/**
 * Runs the self-test of an nginx.
 * @throws Error if nginx does not respond in time
 */
export async function testNginx(healthPort: Target): Promise<SelfTest> {
  const { status, headers, ...response } = await timedGet({ ...healthPort, path: SELF_TEST_PATH });
  const upstreamMs = millisecondsIn(headers['x-response-times']).reduce((a, b) => a + b, 0);
  const ms = response.ms - upstreamMs;
  if (response.body === PAUSED) return { canServe: false, ms, problem: REFUSES_WRITES };
  if (status >= 500 && millisecondsIn(headers['x-connect-times']).length === 0)
    return { canServe: false, ms, problem: CUT_OFF };
  const cacheOff = headers['x-cache-off'];
  if (cacheOff === undefined) return { canServe: true, ms };
  const path = Buffer.from(String(cacheOff), 'latin1').toString();
  const problem = `serves without its cache, because the volume of ${path} is nearly full or not writable. Free disk space`;
  return { canServe: true, ms, problem };
}
