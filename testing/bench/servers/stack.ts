import { join } from 'node:path';
import { membersText } from '../../../common/mysql/members.ts';
import { API_PATH, USERS } from '../../../common/names.ts';
import { ROOT, programPath } from '../../../common/paths.ts';
import { run } from '../../../common/system/run.ts';
import { freePorts } from '../../../drills/harness/ports.ts';
import type { Stack } from '../../../drills/stack/stack.ts';
import { membersFrom, numbered, portsFrom } from '../../../platform/local/stack/layout.ts';
import { startUncachedNginx } from './nginx.ts';
import { startStack } from './own-stack.ts';
import type { TestBed } from './test-bed.ts';

export const ROWS = 20_000;

/** The first page of the list. */
export const PAGE = `${API_PATH}?start=0&limit=10`;

/** A stack like that of `npm start`, seeded with rows. */
interface BenchStack {
  readonly stack: Stack;
  /** The URL of the stack's nginx, which caches responses for a second. */
  readonly url: string;
  /** The URL of a separate nginx without a cache, in front of the same Koa processes. */
  readonly uncachedUrl: string;
  /** The size of the response body for {@link PAGE}. */
  readonly pageBytes: number;
  /** Seeds more rows, up to a total of `rows`. */
  readonly grow: (rows: number) => Promise<void>;
}

/**
 * Returns the stack that all cases share, and starts it on first use.
 * @param checkout the directory of the holdfast checkout to run; defaults to this checkout
 */
export const stack = (testBed: TestBed, checkout: string = ROOT): Promise<BenchStack> =>
  testBed.part(`stack of ${checkout}`, async () => {
    const { signal } = testBed;
    testBed.say(`starting a stack from ${checkout}`);
    const { own, stack: started } = testBed.use(await startStack(testBed, {}, checkout));
    let seeded = 0;
    const grow = async (wanted: number): Promise<void> => {
      const more = Math.max(0, wanted - seeded);
      testBed.say(`adding ${more} rows`);
      const args = [
        'seed',
        '--rows',
        String(more),
        '--seed',
        String(seeded),
        '--data',
        own.dataDir,
      ];
      if (more > 0)
        await run(
          [
            process.execPath,
            checkout === ROOT ? programPath('cli/main.ts') : join(checkout, 'cli/main.ts'),
            ...args,
          ],
          { signal },
        );
      seeded += more;
    };
    await grow(ROWS);
    const webPorts = numbered('web').map(({ index }) => portsFrom(started.basePort).web(index));
    const uncachedUrl = await startUncachedNginx(testBed, `uncached-${started.basePort}`, webPorts);
    const page = await fetch(`${uncachedUrl}${PAGE}`, { signal });
    return {
      stack: started,
      url: started.urls[0] ?? '',
      uncachedUrl,
      grow,
      pageBytes: (await page.arrayBuffer()).byteLength,
    };
  });

/**
 * Starts more Koa processes for the same MySQL members, with the in-memory cache disabled and Redis
 * unreachable.
 * @returns the URL of an nginx without a cache, in front of the new Koa processes
 */
export const withoutCaches = (testBed: TestBed): Promise<string> =>
  testBed.part('no caches', async () => {
    const { stack: running } = await stack(testBed);
    const [unusedPort, ...metricsPorts] = await freePorts(1 + numbered('web').length);
    const webPorts = await freePorts(metricsPorts.length);
    const env = {
      MYSQL_MEMBERS: membersText(membersFrom(running.basePort)),
      MYSQL_SERVICE_PASSWORD: running.password(USERS.service),
      COOKIE_SECRET: running.password('cookie'),
      REDIS_SENTINELS: `127.0.0.1:${unusedPort}`,
      REDIS_PASSWORD: 'nobody',
      CACHE_MEMORY_MB: '0',
    };
    for (const [index, port] of webPorts.entries()) {
      const name = `no-cache-${index}`;
      const own = { NAME: name, PORT: String(port), METRICS_PORT: String(metricsPorts[index]) };
      await testBed.start(
        name,
        [process.execPath, programPath('service/main.ts')],
        { ...env, ...own },
        `http://127.0.0.1:${port}/healthz`,
      );
    }
    return await startUncachedNginx(testBed, 'no-cache-nginx', webPorts);
  });
