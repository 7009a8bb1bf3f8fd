import { OPERATOR_DATABASE } from '../../common/names.ts';
import type { AdminSession } from '../mysql/session.ts';
import type { CachedPages } from './compare.ts';

const DEADLINE_MS = 30_000;

const STATUS = `SELECT LOWER(VARIABLE_NAME) AS name, VARIABLE_VALUE AS value
  FROM performance_schema.global_status WHERE VARIABLE_NAME IN
  ('Uptime', 'Innodb_buffer_pool_load_status', 'Innodb_pages_read', 'Innodb_pages_created')`;

/**
 * Tablespace IDs differ between members, so the pages are counted by name. Unlike INNODB_BUFFER_PAGE
 * and INNODB_TABLES, these tables neither scan the buffer pool nor lock the users' tables.
 */
const CACHED = `SELECT /*+ MAX_EXECUTION_TIME(${DEADLINE_MS / 3}) */ MAX(name) AS name, SUM(pages) AS pages FROM (
    SELECT SPACE_ID, NULL, N_CACHED_PAGES FROM information_schema.innodb_cached_indexes
    UNION ALL SELECT SPACE + 0, CAST(NAME AS BINARY), 0 FROM information_schema.innodb_tablespaces_brief
      WHERE NAME <> 'mysql' AND NAME NOT LIKE '${OPERATOR_DATABASE}/%'
  ) AS halves (space, name, pages) GROUP BY space HAVING MAX(halves.name) IS NOT NULL AND SUM(halves.pages) > 0`;

export interface PoolStatus {
  readonly uptimeSeconds: number;
  /** The progress of reloading the buffer pool after a start, in percent; null if none is running. */
  readonly reloadedPercent: number | null;
  /** Changes whenever a page enters the buffer pool. */
  readonly version: string;
}

/** Reads the progress from `Innodb_buffer_pool_load_status`. */
function reloadedPercentOf(status: string): number | null {
  if (status.startsWith('Loading ')) return 0;
  const [, done, all] = /^Loaded (\d+)\/(\d+) pages/.exec(status) ?? [];
  return all === undefined ? null : Math.floor((100 * Number(done)) / Number(all));
}

export async function readPoolStatus(session: AdminSession): Promise<PoolStatus> {
  const rows = await session.query(STATUS, DEADLINE_MS);
  const valueOf = (name: string): string =>
    String(rows.find((row) => row['name'] === name)?.['value']);
  return {
    uptimeSeconds: Number(valueOf('uptime')),
    reloadedPercent: reloadedPercentOf(valueOf('innodb_buffer_pool_load_status')),
    version: [valueOf('innodb_pages_read'), valueOf('innodb_pages_created')].join(),
  };
}

export async function readCachedPages(session: AdminSession): Promise<CachedPages> {
  const rows = await session.query(CACHED, DEADLINE_MS);
  return new Map(rows.map(({ name, pages }) => [String(name), Number(pages)]));
}
