import { USERS } from '../../../common/names.ts';
import { programPath } from '../../../common/paths.ts';
import { run } from '../../../common/system/run.ts';
import type { Stack } from '../../../drills/stack/stack.ts';
import { primaryOf } from '../../../drills/stack/table.ts';
import { membersFrom } from '../../../platform/local/stack/layout.ts';
import type { Subject } from '../rounds.ts';
import type { LoadResult } from './result.ts';

/** Describes a load of statements that mysql2 sends directly to MySQL, bypassing the service. */
export interface StatementOrder {
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly password: string;
  /** The statements are sent in order, in a loop. */
  readonly statements: readonly Statement[];
  /** Connections per load generator process. */
  readonly connections: number;
  readonly seconds: number;
}

export interface Statement {
  readonly sql: string;
  readonly values: readonly unknown[];
}

/** The number of load generator processes. It matches the stack's number of Koa processes. */
const PROCESSES = 2;
const PROGRAM = programPath('testing/bench/load/statements-process.ts');

/** Sends statements to the primary of a stack. */
export async function statements(
  what: string,
  stack: Stack,
  options: Pick<StatementOrder, 'statements' | 'connections'>,
): Promise<Subject> {
  const name = await primaryOf(stack, AbortSignal.timeout(20_000));
  const { host, port } = membersFrom(stack.basePort)[stack.memberNames.indexOf(name)] ?? {};
  const access = { host, port, user: USERS.service, password: stack.password(USERS.service) };
  const oneProcess = async (seconds: number, signal: AbortSignal): Promise<LoadResult> => {
    const input = JSON.stringify({ ...access, ...options, seconds });
    return JSON.parse(
      (await run([process.execPath, PROGRAM], { signal, input })).stdout,
    ) as LoadResult;
  };
  return {
    what,
    run: async (seconds, signal) => {
      const results = await Promise.all(
        Array.from({ length: PROCESSES }, () => oneProcess(seconds, signal)),
      );
      return {
        perSecond: results.reduce((sum, { perSecond }) => sum + perSecond, 0),
        p99Ms: Math.max(...results.map(({ p99Ms }) => p99Ms)),
        failed: 0,
      };
    },
  };
}
