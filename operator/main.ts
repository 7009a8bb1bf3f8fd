import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { pino, type Logger } from 'pino';
import { ConfigError, environment } from '../config/environment.ts';
import { operatorConfig, type OperatorConfig } from './config.ts';
import { localHost } from './local/platform.ts';
import { startOperator, type Host } from './operator.ts';

/**
 * How long a stopping operator may take to finish a change of the primary, and how
 * long to stop after that, ms.
 */
const FINISH_MS = 10_000;
const STOP_MS = 5000;

async function main(config: OperatorConfig): Promise<void> {
  const log = pino({ name: config.name, level: config.logLevel });
  const host = await hostOf(config, log);
  const operator = startOperator({ name: config.name, host, log });
  operator.server.listen(config.port, config.host);
  await once(operator.server, 'listening');
  log.info(
    { port: config.port, members: config.members.map(({ name }) => name) },
    'operator started',
  );
  const signal = await Promise.race([once(process, 'SIGTERM'), once(process, 'SIGINT')]);
  log.info({ signal: signal[0] as unknown }, 'operator shutting down');
  if (config.platform === 'kubernetes') await operator.settle(FINISH_MS);
  await Promise.race([operator.stop().then(() => host.close()), sleep(STOP_MS)]);
}

/**
 * What only one platform needs is loaded only there: Kubernetes' client alone is
 * larger than the operator.
 */
async function hostOf(config: OperatorConfig, log: Logger): Promise<Host> {
  if (config.platform === 'local') return localHost(config);
  const { openKubernetes } = await import('./kubernetes/host.ts');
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
