import { jobHeader } from '../../charts-ts/monitoring/scrape.ts';
import { jobOf, shardsOf, type Component } from '../../charts-ts/monitoring/targets.ts';
import { shardBasePort } from '../../common/config/sections/shards.ts';
import type { Settings } from '../../common/config/settings.ts';
import { LOOPBACK } from '../../common/names.ts';
import { exportersFrom, portsFrom, readersFrom } from './stack/layout.ts';

type Processes = readonly (readonly [name: string, port: number, host?: string])[];

function localProcesses(settings: Settings, shard: number): Record<Component, Processes> {
  const base = shardBasePort(settings.local.basePort, shard);
  const ports = portsFrom(base);
  const numbered = (name: string, length: number, portOf: (index: number) => number): Processes =>
    Array.from({ length }, (_, index) => [`${name}-${index}`, portOf(index)]);
  return {
    mysql: exportersFrom(base, settings).map(({ index, port, host }) => [
      `mysql-${index}`,
      port,
      host,
    ]),
    operator: [['operator', ports.operator]],
    gateway: numbered('gateway', settings.gateway.replicas, ports.gatewayMetrics),
    reader: readersFrom(settings.local.basePort, settings.readers.replicas).map(
      ({ name, statusPort, host }) => [name, statusPort, host],
    ),
    web: numbered('web', settings.web.replicas, ports.webMetrics),
    backup: [['backup', ports.backup]],
    maintenance: [['supervisor', ports.supervisor]],
  };
}

/**
 * Returns the Prometheus `scrape_configs` entry for a stack on the same machine.
 * @param name the `namespace` label that distinguishes this stack from other installations
 */
export const localScrapeConfig = (settings: Settings, name: string): object => ({
  ...jobHeader(name),
  static_configs: shardsOf(settings, name).flatMap(({ shard, namespace, components }) =>
    components.flatMap((component) =>
      localProcesses(settings, shard)[component].map(([instance, port, host = LOOPBACK]) => ({
        targets: [`${host}:${port}`],
        labels: { namespace, job: jobOf(component), instance },
      })),
    ),
  ),
});
