/*
 * A reader: a read-only mysqld outside the quorum, and this process, which seeds and repairs it. It
 * follows the binary log through the gateway, so it gets only acknowledged transactions. Neither the
 * members nor the operator know of it. See docs/guides/readers.md.
 *
 * - reader.ts: the main loop
 * - seed.ts: clones a replica, which cluster.ts chooses and checks
 * - server.ts, files.ts: start mysqld
 * - follow.ts: observes its replication, and acts on what decide.ts returns
 * - events.ts: its changes of state, which the history collects from `/status`
 */

import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { constants, setPriority } from 'node:os';
import { ConfigError } from '../../common/config/environment.ts';
import type { ReaderView } from '../../common/config/reader-api.ts';
import type { SourceEvent } from '../../common/history/classify.ts';
import { createLog } from '../../common/log.ts';
import { LOOPBACK } from '../../common/names.ts';
import { providedMysql } from '../../common/servers/programs/installed.ts';
import {
  jsonRoute,
  metricsRoute,
  probeRoute,
  statusServer,
} from '../../common/system/status-server.ts';
import { printable } from '../../common/terminal/printable.ts';
import { Cluster } from './cluster.ts';
import { readerConfig, type ReaderConfig } from './config.ts';
import { withEvent, type ReaderEventCode } from './events.ts';
import { readerMetrics } from './metrics.ts';
import { runReader } from './reader.ts';
import { gatewayCaFile } from './replication.ts';
import { SharedPort } from './shared-port.ts';

/** On a shared machine, the members come first. mysqld inherits this priority. */
async function yieldCpu(): Promise<void> {
  const nice = constants.priority.PRIORITY_BELOW_NORMAL;
  setPriority(nice);
  // Where this file exists, Linux ranks sessions before processes, and a reader has its own.
  await writeFile('/proc/self/autogroup', String(nice)).catch(() => undefined);
}

async function main(config: ReaderConfig): Promise<void> {
  await yieldCpu();
  const { name, host, port, sharedPort } = config;
  const log = createLog(name, 'info');
  const mysqld = (await providedMysql())?.['mysqld'];
  if (mysqld === undefined) throw new Error('mysqld is not installed.');
  const cluster = new Cluster(config);
  process.umask(0o077);
  mkdirSync(config.directory, { recursive: true });
  writeFileSync(cluster.access.caFile, config.ca);
  writeFileSync(gatewayCaFile(config), config.gatewayCa);

  let view: ReaderView = { isServing: false, lagSeconds: null, problem: 'is starting' };
  let events: readonly SourceEvent[] = [];
  const shared = new SharedPort({ host: LOOPBACK, port: sharedPort }, { host, port });
  const show = (code: ReaderEventCode, { problem, ...now }: ReaderView): void => {
    if (problem !== view.problem) log.info({}, `${name} ${problem ?? 'is serving'}`);
    view = { ...now, ...(problem !== undefined && { problem: printable(problem) }) };
    events = withEvent(events, code, `${name} ${view.problem ?? 'is serving'}`);
    if (sharedPort !== 0) void shared.setOpen(view.isServing);
  };
  const metrics = readerMetrics(() => view);
  const status = statusServer({
    '/healthz': probeRoute(),
    '/readyz': probeRoute(() => (view.isServing ? undefined : `${name} ${view.problem}`)),
    '/status': jsonRoute(() => ({ ...view, events })),
    '/metrics': metricsRoute(() => metrics.metrics()),
  });
  await once(status.listen(config.statusPort, host), 'listening');

  const stopping = new AbortController();
  for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => stopping.abort());
  await runReader(mysqld, { config, cluster, show, signal: stopping.signal });
}

try {
  await main(readerConfig(process.env));
  process.exit(0);
} catch (error) {
  const { stack, message } = error as Error;
  process.stderr.write(`${error instanceof ConfigError ? message : (stack ?? message)}\n`);
  process.exit(1);
}
