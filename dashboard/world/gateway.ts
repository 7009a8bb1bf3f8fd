import type { GatewayCounts, GatewayView, OperatorSummary } from '../protocol.ts';
import { number } from './words.ts';

/** A number with its noun, such as "1 statement" or "2 statements". */
export const counted = (count: number, noun: string): string =>
  `${number(count)} ${noun}${count === 1 ? '' : 's'}`;

/** The total number of client connections over all gateway processes. */
export const connectionsOf = (gateway: GatewayView | null): number =>
  Object.values(gateway?.connections ?? {}).reduce((sum, one) => sum + one, 0);

/** Describes waiting or throttled sessions, such as "3 throttled; failover 1.3 s". */
export function waitingText(gateway: GatewayView | null, operator: OperatorSummary | null): string {
  const failoverSeconds = operator?.expectedFailoverSeconds ?? null;
  const { waiting = 0, throttled } = gateway ?? {};
  if (waiting > 0) return `${counted(waiting, 'session')} waiting`;
  if (failoverSeconds === null)
    return throttled === undefined
      ? 'no sessions waiting'
      : `${counted(throttled, 'session')} throttled`;
  const failover = `failover ${failoverSeconds.toFixed(1)} s`;
  return throttled === undefined
    ? `expected ${failover}`
    : `${number(throttled)} throttled; ${failover}`;
}

/** The outcomes that occurred, such as "2 sessions resumed, 1 transaction replayed". */
export function outcomesText({ resume, replay, committed, abort, close }: GatewayCounts): string {
  const outcomes = [
    [resume, 'session', 'resumed'],
    [replay, 'transaction', 'replayed'],
    [committed, 'commit', 'confirmed'],
    [abort, 'transaction', 'aborted (error 1213)'],
    [close, 'connection', 'closed'],
  ] as const;
  return outcomes
    .filter(([count]) => count > 0)
    .map(([count, noun, verb]) => `${counted(count, noun)} ${verb}`)
    .join(', ');
}
