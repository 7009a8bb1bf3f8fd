import { PORTS } from '../../../common/deployment/kubernetes.ts';
import {
  parseInfo,
  redisProblem,
  sentinelProblem,
} from '../../../common/servers/redis/self-test.ts';
import type { TableRow } from '../../status/process.ts';

const infoScript = (port: number, section: string): string =>
  `. /etc/holdfast/access.sh; redis_cli -p ${port} INFO ${section} || true; echo exited`;

/** Scripts that print the state of a pod's server. They print `exited` even if it does not respond. */
export const READ_INFO = {
  redis: infoScript(PORTS.redis, 'replication'),
  sentinel: infoScript(PORTS.sentinel, 'sentinel'),
} as const;

const ROLES: Readonly<Record<string, string>> = { master: 'master', slave: 'replica' };

/**
 * Adds the role and the problem to the row of a Redis or Sentinel pod.
 * @param output of {@link READ_INFO}; empty if the script could not run, which proves nothing
 */
export function withRedisInfo(row: TableRow, output: string, hasSentinels: boolean): TableRow {
  if (output === '' || row.state !== 'running') return row;
  const info = parseInfo(output);
  if (Object.keys(info).length === 0) return { ...row, health: 'silent' };
  const own = hasSentinels ? redisProblem(info) : undefined;
  const problem = row.kind === 'sentinel' ? sentinelProblem(info) : own;
  const role = ROLES[info['role'] ?? ''] ?? row.role;
  return { ...row, role, ...(problem !== undefined && { problem }) };
}
