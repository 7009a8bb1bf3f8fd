import { join } from 'node:path';
import { LOOPBACK } from '../../../common/names.ts';
import { argvOf, run } from '../../../common/system/run.ts';
import { findSysbench } from '../../../platform/local/programs/programs.ts';
import { APPLICATION, type Login } from '../servers/application.ts';
import type { TestBed } from '../servers/test-bed.ts';
import type { LoadResult } from './result.ts';

/** A row of sysbench takes about 240 bytes, with its index entry. */
export const ROWS_PER_GIGABYTE = 4_200_000;

export interface Workload {
  /** A script and its options. */
  readonly script: readonly string[];
  readonly clients: number;
}

export interface SysbenchResult extends LoadResult {
  readonly operations: number;
}

/**
 * Returns the sysbench arguments for repeating one query. With `--connect=on`, sysbench opens a new
 * connection for each repetition.
 */
export const repeatQuery = (sql: string, ...options: readonly string[]): readonly string[] => [
  join(import.meta.dirname, 'sysbench.lua'),
  `--query=${sql}`,
  ...options,
];

async function sysbench(
  testBed: TestBed,
  { port, password }: Login,
  args: readonly string[],
): Promise<string> {
  const program = await testBed.find(findSysbench);
  const { stdout } = await run(
    argvOf(program, [
      `--mysql-host=${LOOPBACK}`,
      `--mysql-port=${port}`,
      `--mysql-user=${APPLICATION}`,
      `--mysql-password=${password}`,
      `--mysql-db=${APPLICATION}`,
      ...args,
    ]),
    { signal: testBed.signal, env: program.env },
  );
  return stdout;
}

/**
 * Creates or replaces sysbench's tables.
 * @param options by default, there is one table with 10,000 rows
 */
export async function resetTable(
  testBed: TestBed,
  login: Login,
  options: readonly string[] = [],
): Promise<void> {
  for (const command of ['cleanup', 'prepare'])
    await sysbench(testBed, login, ['oltp_read_write', ...options, command]);
}

/**
 * Runs a sysbench workload, and returns its throughput and latency.
 * @throws RunError on any SQL error except deadlocks and lock wait timeouts, which are retried
 */
export async function runWorkload(
  testBed: TestBed,
  login: Login,
  { script, clients }: Workload,
  seconds: number,
): Promise<SysbenchResult> {
  const options = [`--threads=${clients}`, `--time=${seconds}`, '--percentile=99'];
  const report = await sysbench(testBed, login, [...script, ...options, 'run']);
  const [, operations, perSecond] = /transactions: +(\d+) +\(([\d.]+) per sec/.exec(report) ?? [];
  if (perSecond === undefined) throw new Error(`sysbench reported no throughput:\n${report}`);
  return {
    operations: Number(operations),
    perSecond: Number(perSecond),
    p99Ms: Number(/99th percentile: +([\d.]+)/.exec(report)?.[1]),
    failed: 0,
  };
}
