import { LOOPBACK } from '../../common/names.ts';
import type { Stage } from '../scenario.ts';

const SAMPLE = /^holdfast_gateway_recoveries_total\{outcome="(\w+)"\} (\d+)$/gm;

/** Summarizes, from the gateways' metrics, the outcomes of session recovery after failovers. */
export async function describeRecoveries({
  stack,
  signal,
}: Pick<Stage, 'stack' | 'signal'>): Promise<string> {
  const gateways = (await stack.status()).processes.filter(({ kind }) => kind === 'gateway');
  const counts = new Map<string, number>();
  for (const { port } of gateways) {
    const response = await fetch(`http://${LOOPBACK}:${port}/metrics`, { signal });
    for (const [, outcome = '', count] of (await response.text()).matchAll(SAMPLE))
      counts.set(outcome, (counts.get(outcome) ?? 0) + Number(count));
  }
  const outcomes = [...counts].map(([outcome, count]) => `${outcome} ${count}`).join(', ');
  return `Session recoveries since the gateways started: ${outcomes}.`;
}
