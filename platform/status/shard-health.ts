import { whyPaused } from '../maintenance/pause/refusal.ts';
import { backupWarningsOf, plannedRestart } from './health.ts';
import type { ShardView, StatusView } from './view.ts';
import { volumeWarningsOf } from './warnings.ts';

/** Extracts the health fields of a `ShardView` from a shard's status, on either platform. */
export function shardHealth(status?: StatusView, shard = 0): Omit<ShardView, 'shard' | 'joined'> {
  const { operator, backup, processes = [] } = status ?? {};
  const { keylessTables = [], differingVariables = [] } = operator ?? {};
  const expiries = (operator?.expiries ?? []).filter(({ state }) => state !== 'valid');
  const volumeWarnings = volumeWarningsOf(operator);
  const backupWarnings = backupWarningsOf(backup);
  const updating = status?.updating && plannedRestart(status);
  const problems = [
    status === undefined && 'not running',
    ...processes.map(
      (row) =>
        whyPaused([row], shard) ?? (row.state !== 'running' && `${row.name} is ${row.state}`),
    ),
    typeof backup?.problem === 'string' && `backup: ${backup.problem}`,
  ];
  return {
    situation: operator?.situation ?? null,
    paused: operator?.paused ?? false,
    primary: operator?.primary ?? null,
    members: (operator?.members ?? []).map(({ name, role, lagSeconds = null }) => ({
      name,
      role,
      lagSeconds,
    })),
    problems: problems.filter((problem) => typeof problem === 'string'),
    ...(updating && { updating }),
    ...(keylessTables.length > 0 && { keylessTables }),
    ...(differingVariables.length > 0 && { differingVariables }),
    ...(operator?.eventsHeld && { eventsHeld: true }),
    ...(expiries.length > 0 && { expiries }),
    ...(volumeWarnings.length > 0 && { volumeWarnings }),
    ...(backupWarnings.length > 0 && { backupWarnings }),
  };
}
