import { join } from 'node:path';
import type { History } from '../../common/history/entry.ts';
import type { SessionView } from '../../platform/sessions/view.ts';
import type { Mode } from '../protocol.ts';
import { openDashboard } from '../server/open.ts';
import type { Observed, Platform } from '../server/platforms/platform.ts';
import { MYSQL_ONLY, observed, shardsOf } from './status.ts';

/** The real dashboard server, on two synthetic shards that only record what is done to them. */
export interface FakeInstallation {
  readonly url: string;
  /** The URL with the administrator's key. */
  readonly adminUrl: string;
  /** The injected faults and recoveries, such as `shop-1 kill redis-0`. */
  readonly done: readonly string[];
  /** The number of times that the history and the sessions were read. */
  readonly reads: { events: number; sessions: number };
  /** Makes redis-0 a `master` or a `replica`. */
  readonly setRole: (role: string) => void;
  readonly close: () => Promise<void>;
}

/** A statement that would change the page if it were treated as HTML. */
export const MARKUP = 'SELECT \'<img id="injected" src="x">\'';

const SESSION: SessionView = {
  gateway: 'gateway-0',
  shard: 0,
  id: 7,
  port: 'write',
  client: '192.0.2.7:50112',
  user: 'canary',
  database: 'shop',
  member: 'mysql-0',
  thread: 41,
  state: 'idle',
  seconds: 12,
  inTransaction: true,
  statement: MARKUP,
  failover: { outcome: 'close', reason: 'it has a temporary table', risks: [] },
  transactionSeconds: 12,
  waitsFor: null,
  blocks: 1,
};

const AT = '2026-01-01T00:00:00Z';
const EVENT = { at: AT, layer: 'mysql', process: 'mysql-0' } as const;
const CHANGE = { from: 'mysql-1', to: 'mysql-0', epoch: 2, cause: 'crashed', reason: 'canary' };
const HISTORY: History = {
  events: [
    { ...EVENT, code: 'FAILOVER', text: '', failover: { ...CHANGE, sessions: null } },
    ...Array.from({ length: 5000 }, () => ({ ...EVENT, code: 'BLOCKED', text: 'by canary' })),
  ],
  warnings: ['canary'],
};

const platformIn = (done: string[], namespace: string, poll: () => Observed): Platform => ({
  where: 'kubernetes',
  faults: ['kill', 'freeze'],
  hint: 'canary',
  observe: () => Promise.resolve(poll()),
  events: () => Promise.resolve(HISTORY),
  gateway: () => Promise.resolve({ address: 'canary', readAddress: 'canary', processes: [] }),
  strike: async (part, fault) => void done.push(`${namespace} ${fault} ${part}`),
  bringBack: async (part) => void done.push(`${namespace} back ${part}`),
  placeOf: (part) => `pod ${part} in namespace ${namespace}`,
  details: () => Promise.resolve({ facts: [['pod', 'a']], log: ['a canary in the log'] }),
});

/** A long message of the operator. */
const REASON = `session 7 holds a lock on ${'canary_table, '.repeat(150)}and more`;

export async function openFakeInstallation(mode: Mode): Promise<FakeInstallation> {
  const done: string[] = [];
  const reads = { events: 0, sessions: 0 };
  let role = 'master';
  const first = (): Observed =>
    observed(
      { ...MYSQL_ONLY, nginx: 1, web: 1, redis: 1 },
      {
        rows: { 'redis-0': { role } },
        site: { role: 'active', peer: 'canary:3306', lagSeconds: 0, problem: null },
        reason: REASON,
        status: { shards: shardsOf(2) },
      },
    );
  const second = (): Observed =>
    observed(
      { ...MYSQL_ONLY, reader: 1 },
      {
        rows: {
          'mysql-2': { problem: 'has a damaged canary' },
          'reader-0': { problem: 'lacks a canary' },
        },
      },
    );
  const program = join(import.meta.dirname, 'idle-thread.ts');
  const access = { operatorPort: 0, sqlPorts: {}, sqlPassword: '' };
  const load = { ...access, program, urls: ['unused'], token: '', patience: 1, directory: '' };
  const { link, close } = await openDashboard({
    ...(mode === 'read-only' ? { mode } : { mode, load }),
    port: 0,
    key: 'secret',
    platformFor: () => platformIn(done, 'shop', first),
    openShard: () => Promise.resolve({ platform: platformIn(done, 'shop-shard-1', second) }),
    records: {
      events: async () => {
        reads.events += 1;
        return HISTORY;
      },
      sessions: async () => {
        reads.sessions += 1;
        const sessions = Array.from({ length: 20_000 }, () => SESSION);
        return { at: AT, shards: 2, gateways: ['gateway-0'], missing: [], sessions };
      },
    },
  });
  const url = new URL('/', link).href;
  return {
    url,
    adminUrl: link,
    done,
    reads,
    setRole: (next) => {
      role = next;
    },
    close: () => close(AbortSignal.abort()),
  };
}
