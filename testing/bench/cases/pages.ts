import { get, trafficOf } from '../load/traffic.ts';
import { http, alternate, loadRow, type Case } from '../rounds.ts';
import { hello } from '../servers/nginx.ts';
import { PAGE, stack } from '../servers/stack.ts';

/* Benchmarks of GET requests that are served from a cache. */

const PAGE_TRAFFIC = trafficOf([get(PAGE)]);
const HELLO = trafficOf([get('/')]);

export const pageCached: Case = {
  name: 'page-cached',
  says: 'GET from the nginx cache, compared with a cached static response of the same size',
  run: async (context) => {
    const { url, pageBytes } = await stack(context.testBed);
    const baseline = await hello(context.testBed, pageBytes);
    const [page, cached] = await alternate(
      [
        http(context, 'GET', url, PAGE_TRAFFIC),
        http(context, 'cached static response', baseline.cached, HELLO),
      ],
      context,
    );
    const limit = {
      what: 'static response cached by nginx',
      results: cached,
      target: ['≥', 0.9],
    } as const;
    return [loadRow('GET from the nginx cache', page, limit)];
  },
};

export const pageRedis: Case = {
  name: 'page-redis',
  says: 'GET from the service cache through nginx, compared with a static response from Koa',
  run: async (context) => {
    const { uncachedUrl, pageBytes } = await stack(context.testBed);
    const baseline = await hello(context.testBed, pageBytes);
    const [page, plain] = await alternate(
      [
        http(context, 'GET', uncachedUrl, PAGE_TRAFFIC),
        http(context, 'static response', baseline.proxied, HELLO),
      ],
      context,
    );
    const limit = {
      what: 'static response from Koa',
      results: plain,
      target: ['≥', 0.85],
    } as const;
    return [loadRow('GET from the service cache', page, limit)];
  },
};

const FEW = 100;
const MANY = 5000;

export const connections = (cache: 'on' | 'off'): Case => ({
  name: `connections-edge-${cache}`,
  says: `GET over ${MANY} open connections, nginx cache ${cache}, compared with ${FEW} connections`,
  run: async (context) => {
    const { url, uncachedUrl } = await stack(context.testBed);
    const [many, few] = await alternate(
      [MANY, FEW].map((clients) =>
        http(
          { ...context, clients },
          `${clients} connections`,
          cache === 'on' ? url : uncachedUrl,
          PAGE_TRAFFIC,
        ),
      ),
      context,
    );
    const limit = { what: `${FEW} connections`, results: few ?? [], target: ['≥', 0.8] } as const;
    return [loadRow(`${MANY} connections`, many ?? [], limit)];
  },
});
