import { USERS } from '../../../common/names.ts';
import { programPath } from '../../../common/paths.ts';
import { run } from '../../../common/system/run.ts';
import { membersFrom } from '../../../platform/local/stack/layout.ts';
import type { Stack } from '../../drills/stack/stack.ts';
import { primaryOf } from '../../drills/stack/table.ts';
import type { Subject } from '../rounds.ts';
import type { LoadResult } from './result.ts';

/** Statements that mysql2 sends alone, without a service. */
export interface StatementOrder {
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly password: string;
  /** Again and again from the first to the last. */
  readonly statements: readonly Statement[];
  /** Of each process. */
  readonly connections: number;
  readonly seconds: number;
}

export interface Statement {
  readonly sql: string;
  readonly values: readonly unknown[];
}

/** As many as the stack has Koa processes. */
const PROCESSES = 2;
const PROGRAM = programPath('proof/bench/load/statements-process.ts');

/** Sends statements to the primary of a stack. */
export async function statements(
  what: string,
  stack: Stack,
  order: Pick<StatementOrder, 'statements' | 'connections'>,
): Promise<Subject> {
  const name = await primaryOf(stack, AbortSignal.timeout(20_000));
  const { host, port } = membersFrom(stack.basePort)[stack.memberNames.indexOf(name)] ?? {};
  const access = { host, port, user: USERS.service, password: stack.password(USERS.service) };
  const oneProcess = async (seconds: number, signal: AbortSignal): Promise<LoadResult> => {
    const input = JSON.stringify({ ...access, ...order, seconds });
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
