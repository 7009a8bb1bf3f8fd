import { join } from 'node:path';
import type { NginxSettings } from './settings.ts';
import { literal } from './syntax.ts';

/*
 * nginx's side of watchdog.sh. nginx cannot tell how long a request has waited in the kernel, so
 * after a pause it would forward writes that their clients have long replaced with newer ones. The
 * watchdog keeps a file for each of the next seconds in `lease/`. A second without a file therefore
 * follows a pause.
 */

/** The script that starts nginx together with its watchdog. */
export const WATCHDOG_SCRIPT: string = join(import.meta.dirname, 'watchdog.sh');

/**
 * Directives for a `server` block that set `$was_paused` and `$cache_off`. The latter is the cache's
 * directory while nothing may be stored in it, and otherwise empty.
 */
export const watchdogVariables = ({ directory }: NginxSettings): string => `
    set $was_paused "";
    if (-d ${literal(`${directory}/lease`)}) {
      set $was_paused yes;
    }
    if (-e ${literal(`${directory}/lease/`).slice(0, -1)}$second$lease_suffix") {
      set $was_paused "";
    }
    set $cache_off "";
    if (!-d ${literal(`${directory}/cache-on`)}) {
      set $cache_off ${literal(`${directory}/cache`)};
    }`;

/** The `map` blocks that the directives of this module need. */
export const WATCHDOG_MAP = `
  map $scheme:$connection_requests $lease_suffix {
    https:1 .tls;
  }
  map $was_paused:$request_method $is_old_write {
    volatile;
    ~^yes:(?:POST|PUT|PATCH|DELETE)$ 1;
  }`;

/** Directives for a `server` block, after {@link watchdogVariables}. */
export const REFUSE_OLD_WRITES = `
    if ($is_old_write) {
      return 503;
    }`;
