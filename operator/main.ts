/*
 * The operator keeps one MySQL member writable and the others replicating from it. It fails over,
 * switches over, and repairs or re-seeds members: see docs/internals/failover.md.
 *
 * - loop.ts: the control loop, which polls (observe/), chooses an action (decide/) and runs it (act/)
 * - mysql/: sessions, leader election locks and SQL statements
 * - compare/: compares the replicas' rows with the primary's
 * - diagnose/: blocked writes and replication lag, for the status and metrics
 * - history/: the durable record of events and failovers, for `holdfast events`
 * - scheduler/: keeps MySQL's scheduled events running on the primary
 * - local/, kubernetes/: the platform adapters
 * - operator.ts: starts these parts and the HTTP API
 */

import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { pino, type Logger } from 'pino';
import { ConfigError, environment } from '../common/config/environment.ts';
import { LogOutput } from '../common/system/log-output.ts';
import { operatorConfig, type OperatorConfig } from './config.ts';
import { localHost } from './local/platform.ts';
import { startOperator, type Host } from './operator.ts';

/**
 * At shutdown, how long to wait for a failover or switchover to finish (`FINISH_MS`), and then for
 * the operator to stop (`STOP_MS`), ms.
 */
const FINISH_MS = 10_000;
const STOP_MS = 5000;

async function main(config: OperatorConfig): Promise<void> {
  const log = pino({ name: config.name, level: config.logLevel }, new LogOutput());
  const host = await hostOf(config, log);
  const { name, warmUpSeconds } = config;
  const operator = startOperator({ name, host, log, warmUpSeconds });
  operator.server.listen(config.port, config.host);
  await once(operator.server, 'listening');
  log.info(
    { port: config.port, members: config.members.map(({ name }) => name) },
    'operator started',
  );
  const signal = await Promise.race([once(process, 'SIGTERM'), once(process, 'SIGINT')]);
  log.info({ signal: signal[0] as unknown }, 'operator shutting down');
  if (config.platform === 'kubernetes') await operator.settle(FINISH_MS);
  // The history is written in parallel, so that it does not delay the other operator's takeover.
  const stopped = Promise.all([
    operator.stop().then(() => host.close()),
    operator.history?.close(),
  ]);
  await Promise.race([stopped, sleep(STOP_MS)]);
}

/**
 * Creates the platform adapter. The Kubernetes adapter is imported lazily, because its client
 * library alone is larger than the operator.
 */
async function hostOf(config: OperatorConfig, log: Logger): Promise<Host> {
  if (config.platform === 'local') return localHost(config);
  const { openKubernetes } = await import('./kubernetes/platform.ts');
  return openKubernetes(config, log);
}

try {
  await main(operatorConfig(environment()));
  process.exit(0);
} catch (error) {
  process.stderr.write(
    `${error instanceof ConfigError ? error.message : ((error as Error).stack ?? String(error))}\n`,
  );
  process.exit(1);
}
