import { scalesApi } from '../../common/config/sections/counts.ts';
import { needsApi } from '../../common/deployment/database-only.ts';
import { requestCounts } from '../maintenance/scale/request.ts';
import { checkGrowth } from '../maintenance/shards/next.ts';
import type { RunningStack } from '../running-stack.ts';
import { logs } from './commands/logs.ts';
import { requireStatus, sendToOperator } from './commands/running.ts';
import { localHistory } from './history/read.ts';

/** Implements the CLI's `RunningStack` interface for the local stack with this data directory. */
export function localStack(data: string): RunningStack {
  return {
    status: () => requireStatus(data),
    events: (query) => localHistory(data, query),
    migration: async () => (await requireStatus(data)).migration,
    sessions: async (shard) => (await import('./sessions.ts')).localSessions(data, shard),
    sendToOperator: (order) => sendToOperator(data, order),
    resumeMember: async (member) => (await import('./mysql/pause.ts')).resumeMember(data, member),
    logs: (name, options) => logs(data, name, options),
    counts: async () => {
      const { processes, shards } = await requireStatus(data);
      const count = (kind: string): number =>
        processes.filter((one) => one.kind === kind && one.state !== 'stopping').length;
      return {
        web: count('web'),
        edge: count('nginx'),
        redis: count('redis'),
        sentinel: count('sentinel'),
        reader: count('reader'),
        ...(shards && { shards: shards.length }),
      };
    },
    scale: async (counts, report) => {
      const { databaseOnly, shards } = await requireStatus(data);
      if (databaseOnly === true && scalesApi(counts)) throw needsApi('holdfast scale');
      if (counts.shards !== undefined) checkGrowth(counts.shards, shards?.length ?? 1);
      const { localRecord } = await import('./commands/control.ts');
      await requestCounts(localRecord(data), counts, report);
    },
    mysql: async (options) => (await import('./commands/mysql.ts')).mysql(data, options),
    logins: async () => (await import('./commands/control.ts')).localLogins(data),
    cluster: async () => (await import('./import.ts')).localCluster(data),
  };
}
