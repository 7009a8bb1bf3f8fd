import { healthProblems } from '../../platform/status/health.ts';
import type { StackStatus } from '../../platform/status/view.ts';
import type { Stage } from '../scenario.ts';
import type { Endpoint } from '../sql/index.ts';
import { problemsOf } from '../stack/health.ts';
import type { Copies } from '../stack/members.ts';
import { untilHealthy } from '../stack/under-test.ts';
import { GATEWAYS } from './fault-parts.ts';

/** What a local chaos run checks: one stack, or two sites. */
export interface Servers {
  readonly gateways: readonly Omit<Endpoint, 'user' | 'password' | 'database'>[];
  /** The stack that accepts writes. */
  readonly writable: Stage;
  /** The data directories, by their subdirectory in the report of a failure. */
  readonly dataDirs: Readonly<Record<string, string>>;
  /** Lists what is not healthy yet. */
  problems(): Promise<readonly string[]>;
  /** The MySQL servers that must have the same data now. */
  copies(): Promise<Copies>;
}

/** Includes pending repairs, which would make the next fault a double failure. */
export const allProblemsOf = (status: StackStatus): readonly string[] => [
  ...problemsOf(status),
  ...healthProblems(status).map(({ text }) => text),
];

export async function oneStack(stage: Stage): Promise<Servers> {
  const { stack } = stage;
  const address = await stack.gateway();
  return {
    gateways: GATEWAYS.map((name, gateway) => ({ name, gateway, ...address })),
    writable: stage,
    dataDirs: { '.': stack.dataDir },
    problems: async () => allProblemsOf(await stack.status()),
    copies: () => Promise.resolve(stack),
  };
}

/** @throws Unhealthy if problems remain at the timeout */
export function untilHealed(servers: Servers, timeoutMs: number): Promise<void> {
  const silent = 'the supervisor is not responding';
  const wait = { poll: () => servers.problems(), silent, timeoutMs, everyMs: 250 };
  return untilHealthy(wait, servers.writable.signal);
}
