import { Counter, Gauge, Registry } from 'prom-client';
import type { Recovery } from '../decide/failover/recovery.ts';

const PREFIX = 'holdfast_gateway_';

const OUTCOMES: readonly Recovery['kind'][] = ['resume', 'replay', 'committed', 'abort', 'close'];

const ABORT_REASONS = ['replay_differed', 'not_replayable', 'replay_late', 'evicted'] as const;
/** Why the gateway ended a transaction. */
export type AbortReason = (typeof ABORT_REASONS)[number];

/**
 * The reasons for closing a client's connection. Each is described in
 * `platform/status/metrics-reference.test.ts`.
 */
const CLOSE_REASONS = [
  'response_lost',
  'partial_result',
  'session_state',
  'result_lost',
  'hold_timeout',
  'member_closed',
  'other',
] as const;
/** Why the gateway closed a client's connection. */
export type CloseReason = (typeof CLOSE_REASONS)[number];

export interface GatewayMetrics {
  readonly registry: Registry;
  readonly connections: Gauge;
  readonly held: Gauge;
  /**
   * Counts the statements that the gateway has held back. The `held` gauge alone would miss waits
   * that are shorter than a scrape interval.
   */
  readonly heldStatements: Counter;
  readonly recoveries: Counter<'outcome'>;
  readonly abortedTransactions: Counter<'reason'>;
  readonly closedConnections: Counter<'reason'>;
  readonly refusedLogins: Counter;
  readonly statefulDatabases: Gauge;
  readonly throttling: Gauge<'shard'>;
  readonly throttledSessions: Gauge<'shard'>;
  readonly throttledSeconds: Counter<'shard'>;
  readonly warmingReads: Counter<'shard'>;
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
  /** Each series starts at 0, so that `increase()` sees its first event. */
  const labeled = <Label extends string>(
    options: ReturnType<typeof named>,
    label: Label,
    values: readonly string[],
  ): Counter<Label> => {
    const counter = new Counter({ ...options, labelNames: [label] });
    for (const value of values) counter.labels(value).inc(0);
    return counter;
  };
  return {
    registry,
    connections: new Gauge(named('connections', 'Open client connections')),
    held: new Gauge(named('held_sessions', 'Sessions and logins that wait for a member')),
    heldStatements: new Counter(
      named('held_statements_total', 'Statements that had to wait for another member'),
    ),
    recoveries: labeled(
      named('recoveries_total', 'Sessions that lost their member, by outcome'),
      'outcome',
      OUTCOMES,
    ),
    abortedTransactions: labeled(
      named('aborted_transactions_total', 'Transactions that the gateway ended with error 1213'),
      'reason',
      ABORT_REASONS,
    ),
    closedConnections: labeled(
      named('closed_connections_total', 'Connections closed because a session could not continue'),
      'reason',
      CLOSE_REASONS,
    ),
    throttling: new Gauge({
      ...named('throttling', '1 while flow control limits writes'),
      labelNames: ['shard'],
    }),
    throttledSessions: new Gauge({
      ...named('throttled_sessions', 'Sessions that flow control is delaying'),
      labelNames: ['shard'],
    }),
    throttledSeconds: new Counter({
      ...named('throttled_seconds_total', 'Sum of the delays of flow control'),
      labelNames: ['shard'],
    }),
    warmingReads: new Counter({
      ...named('warming_reads_total', 'Reads that were repeated on a replica to keep it warm'),
      labelNames: ['shard'],
    }),
    refusedLogins: new Counter(named('refused_logins_total', 'Logins that were refused')),
    statefulDatabases: new Gauge(
      named(
        'stateful_databases',
        'Databases whose stored programs can leave untracked session state',
      ),
    ),
  };
}
