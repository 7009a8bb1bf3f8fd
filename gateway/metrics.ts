import { Counter, Gauge, Registry } from 'prom-client';
import type { Recovery } from './decide/recovery.ts';

const PREFIX = 'holdfast_gateway_';

const OUTCOMES: readonly Recovery['kind'][] = ['resume', 'replay', 'committed', 'abort', 'close'];

export interface GatewayMetrics {
  readonly registry: Registry;
  readonly connections: Gauge;
  readonly held: Gauge;
  readonly recoveries: Counter<'outcome'>;
  readonly refusedLogins: Counter;
}

export function createMetrics(): GatewayMetrics {
  const registry = new Registry();
  const named = (
    name: string,
    help: string,
  ): { name: string; help: string; registers: Registry[] } => ({
    name: PREFIX + name,
    help,
    registers: [registry],
  });
  const recoveries = new Counter({
    ...named('recoveries_total', 'Sessions that lost their member, by outcome'),
    labelNames: ['outcome'],
  });
  for (const outcome of OUTCOMES) recoveries.inc({ outcome }, 0);
  return {
    registry,
    recoveries,
    connections: new Gauge(named('connections', 'Open client connections')),
    held: new Gauge(named('held_sessions', 'Sessions and logins that wait for a member')),
    refusedLogins: new Counter(named('refused_logins_total', 'Logins that were refused')),
  };
}
