import { join } from 'node:path';
import { membersText } from '../../../common/mysql/members.ts';
import { API_PATH, USERS } from '../../../common/names.ts';
import { ROOT, programPath } from '../../../common/paths.ts';
import { run } from '../../../common/system/run.ts';
import { membersFrom, numbered, portsFrom } from '../../../platform/local/stack/layout.ts';
import type { Stack } from '../../drills/stack/stack.ts';
import { freePorts } from '../../harness/ports.ts';
import { startUncachedNginx } from './nginx.ts';
import { startStack } from './own-stack.ts';
import type { TestBed } from './test-bed.ts';

export const ROWS = 20_000;

/** The first page of the list. */
export const PAGE = `${API_PATH}?start=0&limit=10`;

/** A stack as `npm start` makes it, with rows in it. */
interface BenchStack {
  readonly stack: Stack;
  /** Its nginx, which keeps pages for a second. */
  readonly url: string;
  /** Other nginx before the same Koa processes, without a cache. */
  readonly uncachedUrl: string;
  /** Length of {@link PAGE}. */
  readonly pageBytes: number;
  /** Adds rows until there are so many. */
  readonly grow: (rows: number) => Promise<void>;
}

/** The stack that all cases share. @param checkout whose code runs; default: this one */
export const stack = (testBed: TestBed, checkout: string = ROOT): Promise<BenchStack> =>
  testBed.part(`stack of ${checkout}`, async () => {
    const { signal } = testBed;
    testBed.say(`starting a stack from ${checkout}`);
    const { own, stack: started } = testBed.use(await startStack(testBed, {}, checkout));
    let there = 0;
    const grow = async (wanted: number): Promise<void> => {
      const more = Math.max(0, wanted - there);
      testBed.say(`adding ${more} rows`);
      const args = ['seed', '--rows', String(more), '--seed', String(there), '--data', own.dataDir];
      if (more > 0)
        await run(
          [
            process.execPath,
            checkout === ROOT ? programPath('cli/main.ts') : join(checkout, 'cli/main.ts'),
            ...args,
          ],
          { signal },
        );
      there += more;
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
 * Starts more Koa processes for the same MySQL members. They have no cache: they keep no page in
 * memory, and reach no Redis.
 * @returns the URL of an nginx in front of them, which has no cache either
 */
export const withoutCaches = (testBed: TestBed): Promise<string> =>
  testBed.part('no caches', async () => {
    const { stack: asked } = await stack(testBed);
    const [nobody, ...metricsPorts] = await freePorts(1 + numbered('web').length);
    const webPorts = await freePorts(metricsPorts.length);
    const env = {
      MYSQL_MEMBERS: membersText(membersFrom(asked.basePort)),
      MYSQL_SERVICE_PASSWORD: asked.password(USERS.service),
      COOKIE_SECRET: asked.password('cookie'),
      REDIS_SENTINELS: `127.0.0.1:${nobody}`,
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
