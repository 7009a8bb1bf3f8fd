import type { RequestListener } from 'node:http';
import { SelfTestRoutes } from '../../common/health/self-test-routes.ts';
import type { SelfReport } from '../../common/health/self-test.ts';
import type { Client } from '../../common/mysql-client/index.ts';
import { unreachablePrimary } from '../../common/mysql-client/topology/reachability.ts';
import { API_PATH } from '../../common/names.ts';
import { readNginx } from './headers.ts';

const READ_MS = 1000;
const API_PREFIX = API_PATH.slice(0, API_PATH.lastIndexOf('/') + 1);

export interface SelfTestDependencies {
  /** The client of each shard, with queries that read from that shard's tables. */
  readonly shards: readonly { readonly db: Client; readonly queries: readonly string[] }[];
  readonly isCacheUsable: () => boolean;
  /** The MySQL password for shard 0. */
  readonly password: string;
}

function report({ shards, isCacheUsable }: SelfTestDependencies): SelfReport {
  const problem = unreachablePrimary(shards.map(({ db }) => db.topology));
  if (problem !== undefined) return { canServe: false, problem };
  if (isCacheUsable()) return { canServe: true };
  return { canServe: true, problem: 'cannot use Redis, and reads from MySQL instead' };
}

function read({ shards }: SelfTestDependencies): Promise<unknown> {
  const signal = AbortSignal.timeout(READ_MS);
  return Promise.all(
    shards.flatMap(({ db, queries }) => queries.map((sql) => db.read(sql, [], { signal }))),
  );
}

/**
 * Adds the self-test routes, which clients cannot reach through nginx. While this process is
 * withdrawn, it closes nginx's connections unanswered, so that nginx tries the next process.
 */
export function withSelfTest(
  handler: RequestListener,
  dependencies: SelfTestDependencies,
): RequestListener {
  const routes = new SelfTestRoutes({
    report: () => report(dependencies),
    read: () => read(dependencies),
    password: () => dependencies.password,
  });
  return (request, response) => {
    const isForApi = request.url?.startsWith(API_PREFIX) === true;
    if (isForApi && !routes.isWithdrawn) return handler(request, response);
    const isFromClient = readNginx(request.headers) !== undefined;
    if (isForApi && isFromClient) request.socket.destroy();
    else if (isFromClient || !routes.handle(request, response)) handler(request, response);
  };
}
