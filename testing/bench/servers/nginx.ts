import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { programPath } from '../../../common/paths.ts';
import {
  CONNECTIONS,
  KEPT_UPSTREAM,
  OPEN_FILES,
  temporaryPaths,
} from '../../../common/servers/nginx/conf.ts';
import { argvOf } from '../../../common/system/run.ts';
import { freePorts } from '../../../drills/harness/ports.ts';
import { prepareNginx, workerUser } from '../../../platform/local/nginx.ts';
import { COUNTS } from '../../../platform/local/stack/layout.ts';
import type { TestBed } from './test-bed.ts';

/**
 * Starts nginx in front of the given Koa ports, configured as in the stack but without a cache.
 * @returns its URL
 */
export async function startUncachedNginx(
  testBed: TestBed,
  name: string,
  webPorts: readonly number[],
): Promise<string> {
  const [httpPort = 0, ...healthPorts] = await freePorts(1 + COUNTS.nginx);
  for (const [index, healthPort] of healthPorts.entries()) {
    const directory = testBed.directory(`${name}-${index}`);
    const settings = {
      directory: directory,
      httpPort,
      healthPort,
      webPorts,
      cacheSeconds: 0,
      ...workerUser(),
    };
    await testBed.start(
      `${name}-${index}`,
      prepareNginx(testBed.nginx, settings),
      testBed.nginx.env,
      `http://127.0.0.1:${healthPort}/healthz`,
    );
  }
  return `http://127.0.0.1:${httpPort}`;
}

/** The URLs of a minimal nginx and Koa setup, whose throughput is the upper bound for the stack. */
export interface Hello {
  /** Serves Koa's static response from the nginx cache, which keeps it for a second. */
  readonly cached: string;
  /** Proxies every request to Koa. */
  readonly proxied: string;
}

/**
 * Starts as many static Koa servers as the stack has web processes, behind a plain nginx.
 * @param bytes the size of each response body
 */
export const hello = (testBed: TestBed, bytes: number): Promise<Hello> =>
  testBed.part('hello', async () => {
    const helloPorts = await freePorts(COUNTS.web);
    const program = programPath('testing/bench/servers/hello-koa.ts');
    for (const port of helloPorts) {
      await testBed.start(
        `hello-${port}`,
        [process.execPath, program, String(port), String(bytes)],
        { NODE_ENV: 'production' },
        `http://127.0.0.1:${port}`,
      );
    }
    const [cached = 0, proxied = 0] = await freePorts(2);
    const directory = testBed.directory('plain-nginx');
    const file = join(directory, 'nginx.conf');
    writeFileSync(file, plainConf({ directory, cached, proxied, helloPorts }));
    const urls = { cached: `http://127.0.0.1:${cached}`, proxied: `http://127.0.0.1:${proxied}` };
    const argv = argvOf(testBed.nginx, ['-e', 'stderr', '-p', directory, '-c', file]);
    await testBed.start('plain-nginx', argv, testBed.nginx.env, urls.proxied);
    return urls;
  });

interface PlainSettings {
  readonly directory: string;
  /** `cached` and `proxied` are the ports that nginx listens on. */
  readonly cached: number;
  readonly proxied: number;
  readonly helloPorts: readonly number[];
}

/** The settings of an nginx that does as little as possible. */
function plainConf({ directory, cached, proxied, helloPorts }: PlainSettings): string {
  const { user } = workerUser();
  return `daemon off;
${user === undefined ? '' : `user ${user};\n`}pid "${directory}/nginx.pid";
error_log stderr warn;
worker_processes ${COUNTS.nginx};
worker_rlimit_nofile ${OPEN_FILES};
events { worker_connections ${CONNECTIONS}; }
http {
  access_log off;
  keepalive_requests 1000000;
${temporaryPaths({ directory: directory })}
  proxy_cache_path "${directory}/cache" keys_zone=hello:1m use_temp_path=off;
  proxy_http_version 1.1;
  proxy_set_header Connection "";
  upstream hello {
${helloPorts.map((port) => `    server 127.0.0.1:${port} max_fails=0;`).join('\n')}
    keepalive ${KEPT_UPSTREAM};
    keepalive_requests 1000000;
  }
  server {
    listen 127.0.0.1:${cached} reuseport backlog=4096;
    location / { proxy_pass http://hello; proxy_cache hello; proxy_cache_valid 200 1s; }
  }
  server {
    listen 127.0.0.1:${proxied} reuseport backlog=4096;
    location / { proxy_pass http://hello; }
  }
}
`;
}
