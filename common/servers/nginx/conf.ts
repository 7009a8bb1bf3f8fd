import { HTTP } from '../../names.ts';
import { accessMaps, corsHeaders, rateLimitLines } from './access.ts';
import { healthServer } from './health.ts';
import { LIMITS } from './limits.ts';
import { MAPS, PROBLEM_STATUSES, PROBLEM_PATH } from './problems.ts';
import type { NginxSettings } from './settings.ts';
import { DOLLAR, literal, quoted } from './syntax.ts';
import { TLS_MAP, tlsLines } from './tls.ts';
import { upstreams } from './upstreams.ts';
import { REFUSE_OLD_WRITES, WATCHDOG_MAP, watchdogVariables } from './watchdog.ts';

/** nginx's variable for a header or a cookie. */
const variable = (prefix: string, name: string): string =>
  `$${prefix}_${name.replaceAll('-', '_')}`;

const upstreamFreshness = variable('upstream_http', HTTP.freshness);

/**
 * Renders the `*_temp_path` directives. nginx needs these directories even for modules that are not
 * used.
 */
export const temporaryPaths = ({
  directory,
  cluster,
}: Pick<NginxSettings, 'directory' | 'cluster'>) => {
  // On Kubernetes, edge.sh adds these directives for the modules that the image's nginx has.
  const modules = cluster === undefined ? ['fastcgi', 'uwsgi', 'scgi'] : [];
  return ['client_body', 'proxy', ...modules]
    .map((name) => `  ${name}_temp_path ${quoted(`${directory}/${name}`)};`)
    .join('\n');
};

/**
 * Renders the cache directives. nginx counts in whole seconds, so it can serve a response up to 1 s
 * past the TTL. To compensate, a TTL above 1 s is reduced by one second. For a TTL of 1 s, Koa
 * instead sets X-Accel-Expires to the end of the current second.
 */
function cacheLines({ cacheSeconds }: NginxSettings): string {
  if (cacheSeconds === 0) return '';
  const [valid, ignored] =
    cacheSeconds === 1
      ? ['', '']
      : [`\n      proxy_cache_valid 200 ${cacheSeconds - 1}s;`, ' X-Accel-Expires'];
  return `
      proxy_cache pages;
      proxy_cache_key $scheme://$http_host$request_uri;${valid}
      # These headers are for browsers.
      proxy_ignore_headers Cache-Control Expires${ignored};
      # A client that has just written must see its write. An answer that may be old is not cached.
      proxy_cache_bypass $has_written $wants_newest;
      proxy_no_cache ${upstreamFreshness} $cache_off $is_large;
      # Koa answers 304 for a page that has expired and is still the same.
      proxy_cache_revalidate on;
      # Old pages only when no Koa answers. Not "updating": after a quiet hour the first client would
      # get a page of that age. No proxy_cache_lock: it makes others wait 500 ms.
      proxy_cache_use_stale error timeout invalid_header;`;
}

/** The cache has no `levels`, so that the watchdog sees every change in one directory's mtime. */
const cachePath = ({ directory, cacheSeconds }: NginxSettings): string =>
  cacheSeconds === 0
    ? ''
    : `  proxy_cache_path ${quoted(`${directory}/cache`)} \
keys_zone=pages:10m max_size=256m inactive=1h use_temp_path=off;\n`;

const proxying = ({ cacheSeconds, cluster }: NginxSettings): string => `
    proxy_http_version 1.1;
    proxy_set_header Connection "";
    proxy_set_header Host $asked_host;
    proxy_set_header X-Forwarded-For $remote_addr;
    proxy_set_header X-Forwarded-Proto $scheme;
    # The same for all attempts at a client's request, so that a write is done exactly once.
    proxy_set_header ${HTTP.requestId} $request_id;
    proxy_set_header ${HTTP.waited} $request_time;
    proxy_set_header ${HTTP.edgeUntil} ${cacheSeconds === 1 ? '@$second' : '""'};

    # Writes are tried again, too: their id makes that harmless. A Koa that waits for a primary
    # hands the request back within a second, so one that is silent for two is frozen. With
    # max_fails=0 none is excluded: after a moment of trouble all would be.
    proxy_next_upstream error timeout invalid_header non_idempotent;
    # These attempts repeat the first one's X-Waited, which would hide a pause of nginx.
    proxy_next_upstream_timeout 8s;
    proxy_connect_timeout ${cluster === undefined ? '1s' : '500ms'};
    proxy_send_timeout 2s;
    proxy_read_timeout 2s;
    # A large response must not need the disk, which may be full.
    proxy_max_temp_file_size 0;
    proxy_buffers 16 16k;
    proxy_busy_buffers_size 32k;`;

const responding = `
    # nginx sets these headers itself.
    proxy_hide_header X-Request-Id;
    proxy_hide_header X-Cache;
    proxy_hide_header X-Freshness;
    add_header X-Request-Id $request_id always;
    add_header X-Cache $upstream_cache_status always;
    add_header X-Freshness $freshness always;`;

const addressOf = ({ address, cluster }: NginxSettings): string =>
  address ?? (cluster === undefined ? '127.0.0.1' : '0.0.0.0');

/**
 * Turns nginx's own errors into RFC 9457 problem documents. Its internal status 494 means that the
 * headers are too large, and 497 means plain HTTP on the HTTPS port.
 */
const problemPages = (codes: readonly number[] = PROBLEM_STATUSES): string => `
    error_page ${codes.join(' ')} ${PROBLEM_PATH};
    error_page 494 =431 ${PROBLEM_PATH};
    error_page 497 =400 ${PROBLEM_PATH};`;

/** The named locations through which a failed request is retried, in order. */
const RETRIES = ['@second', '@third', '@fourth'];

/**
 * Retries a request in the next named location if no Koa instance responded. nginx's built-in
 * retries give up too early in two cases:
 * - All instances stay busy for two seconds, as when thousands of clients connect at once.
 * - The upstream addresses change between attempts. nginx 1.27.3 and later then stops retrying,
 * even if some instances are healthy.
 */
function retryIn(location: string | undefined): string {
  if (location === undefined) return problemPages();
  return `${problemPages(PROBLEM_STATUSES.filter((code) => code !== 502 && code !== 504))}
    error_page 502 504 = ${location};`;
}

// Each retry gets two seconds, so that all attempts fit in a client's ten-second timeout.
const retries = `
    recursive_error_pages on;${RETRIES.map(
      (location, index) => `
    location ${location} {
      proxy_pass http://web;
      proxy_next_upstream_timeout 2s;${retryIn(RETRIES[index + 1])}
    }`,
    ).join('')}`;

/**
 * Turns off keep-alive while nginx is draining. `keepalive_timeout` cannot be set conditionally, so
 * requests get the otherwise unused status 418, which routes them to a location without keep-alive.
 */
const ifDraining = ({ drainFile }: NginxSettings): string =>
  drainFile === undefined
    ? ''
    : `
      if (-f ${literal(drainFile)}) {
        return 418;
      }`;

const draining = ({ drainFile }: NginxSettings): string =>
  drainFile === undefined
    ? ''
    : `
    error_page 418 = @draining;
    location @draining {
      keepalive_timeout 0;
      proxy_pass http://web;
    }`;

/** Redirects browsers from `/` to the dashboard. Other clients get the service's response. */
const toPage = ({ pagePort }: NginxSettings): string =>
  pagePort === undefined
    ? ''
    : `
    location = / {
      if ($http_accept ~ text/html) {
        return 302 http://127.0.0.1:${pagePort}/;
      }
      proxy_pass http://web;
    }`;

const edge = (settings: NginxSettings): string => `  server {
    # Every nginx of the stack listens on this port. The kernel distributes the connections.
    listen ${addressOf(settings)}:${settings.httpPort} reuseport backlog=4096;\
${settings.tls === undefined ? '' : tlsLines(settings.tls, addressOf(settings))}\
${rateLimitLines(settings.access)}
    client_max_body_size ${LIMITS.body};
    large_client_header_buffers 4 ${LIMITS.line};
    # A body must not need the disk. In chunks of one byte, it arrives at six times its size.
    client_body_buffer_size ${6 * LIMITS.body + LIMITS.line};${watchdogVariables(settings)}${REFUSE_OLD_WRITES}
${proxying(settings)}
${responding}${corsHeaders(settings.access, '    ')}
${retryIn(RETRIES[0])}

    # Without this location nginx would redirect /api to /api/.
    location = /api {
      proxy_pass http://web;
    }
    location /api/ {${ifDraining(settings)}
      proxy_pass http://web;${cacheLines(settings)}
    }${toPage(settings)}
    location / {${ifDraining(settings)}
      proxy_pass http://web;
    }${draining(settings)}
    # For a request that a Koa hands back: the same method, body and id, up to ten times.
    location ${HTTP.againLocation} {
      proxy_pass http://${settings.cluster === undefined ? 'web' : 'web_unpooled'};
    }${retries}
    # Not a named location: a request without a path, as when it is not HTTP, cannot get there.
    location = ${PROBLEM_PATH} {
      internal;
      default_type application/problem+json;
      add_header X-Request-Id $request_id always;
      add_header Retry-After $problem_retry_after always;${corsHeaders(settings.access, '      ')}
      # error_page keeps the status of the error.
      return 200 '{"type":"about:blank","title":"$problem_title","status":$status,\
"code":"$problem_code","detail":"$problem_detail"}';
    }
  }`;

/**
 * `worker_connections`, sized so that one nginx can serve all clients. Each client needs two
 * connections: its own and one to Koa. At the limit, nginx closes idle client connections, which
 * drops any request being sent at that moment.
 */
export const CONNECTIONS = 16_384;

/** The open file limit, for connections and cache files. nginx warns if the system allows fewer. */
export const OPEN_FILES = 20_000;

const LOG_FORMAT =
  '{"time":"$time_iso8601","request":"$request","status":$status,' +
  '"requestId":"$request_id","seconds":$request_time,"upstream":"$upstream_addr",' +
  '"upstreamStatus":"$upstream_status","upstreamSeconds":"$upstream_response_time"}';

const maps = (settings: NginxSettings): string => `${MAPS}
${DOLLAR}${settings.tls === undefined ? '' : TLS_MAP}${accessMaps(settings.access)}
  map $msec $second {
    volatile;
    ~^(?<whole>\\d+) $whole;
  }${WATCHDOG_MAP}
  # HTTP/1.0 needs no Host header. Koa is asked with HTTP/1.1, which does.
  map $http_host $asked_host {
    "" localhost;
    default $http_host;
  }
  # Each further shard has a cookie with its number.
  map $http_cookie $has_written {
    "~(^|[;, ])${HTTP.seenCookie}(_[0-9]+)?=[^;]" 1;
  }
  # A few responses of a megabyte or more could fill the cache's volume before the watchdog sees it.
  map $upstream_http_content_length $is_large {
    "~^[0-9]{7}" 1;
  }
  map $http_cache_control $wants_newest {
    ~*no-cache 1;
  }
  # Why an answer may be old. The service has its own reasons.
  map $upstream_cache_status $freshness {${settings.cacheSeconds > 1 ? '\n    HIT "edge-cache";' : ''}
    STALE "edge-stale";
    default ${upstreamFreshness};
  }`;

const wholeFile = (settings: NginxSettings): string => `# Written at each start.
daemon off;
${settings.user === undefined ? '' : `user ${settings.user};\n`}\
pid ${quoted(`${settings.directory}/nginx.pid`)};
error_log stderr warn;
worker_processes 1;
worker_rlimit_nofile ${OPEN_FILES};
worker_shutdown_timeout ${settings.cluster === undefined ? 5 : 20}s;
events {
  worker_connections ${CONNECTIONS};
  # Keeps the listen queue empty: closing a socket resets the connections that wait in it.
  multi_accept on;
}
http {
  server_tokens off;
  variables_hash_bucket_size 128;
  default_type application/octet-stream;
  keepalive_timeout 65s;
  keepalive_requests 100000;
${
  settings.cluster === undefined
    ? ''
    : `\
  # While nginx stops, idle connections stay open for a while: a request may be on its way.
  keepalive_min_timeout 10s;
`
}  client_header_timeout 10s;
  client_body_timeout 10s;
  send_timeout 10s;
${temporaryPaths(settings)}
${settings.cluster === undefined ? '' : `  include ${quoted(settings.cluster.include)};\n`}\
${cachePath(settings)}
  log_format trouble escape=json '${LOG_FORMAT}';
  access_log /dev/stdout trouble if=$trouble;
${maps(settings)}
${upstreams(settings)}
${settings.isWithdrawn === true ? '' : edge(settings)}
${healthServer(settings, addressOf(settings))}
}
`;

/**
 * Renders `nginx.conf`. The cache is disabled if reads need a bearer token, because nginx cannot
 * verify tokens on cache hits.
 */
export const nginxConf = (settings: NginxSettings): string =>
  wholeFile(settings.access?.auth === 'all' ? { ...settings, cacheSeconds: 0 } : settings);
