import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import type { TestContext } from 'node:test';
import { until } from '../../../../common/async/wait.ts';
import {
  asEnvironment,
  type Ended,
  freeConfig,
  type RunningCli,
  startCli,
  stdoutOf,
} from '../../../harness/cli.ts';
import { temporaryDirectory } from '../../../harness/directory.ts';
import { RepeatingClients } from '../clients.ts';

export const eventually = (what: string, holds: () => Promise<boolean> | boolean): Promise<true> =>
  until({ what, timeoutMs: 180_000, everyMs: 200 }, async () => (await holds()) || null);

export async function untilPrinted(
  { output, child, ended }: RunningCli,
  line: RegExp,
): Promise<void> {
  await eventually(`${line}`, () => line.test(output()) || child.exitCode !== null);
  if (!line.test(output())) assert.fail(JSON.stringify(await ended));
}

/** A data directory with ports for three shards, and the CLI for it. */
export interface Installation {
  readonly data: string;
  readonly origin: string;
  readonly clients: RepeatingClients;
  readonly run: (...args: string[]) => Promise<Ended>;
  /** Like `run`, but it must succeed. Returns its output. */
  readonly holdfast: (...args: string[]) => Promise<string>;
  readonly spawn: (...args: string[]) => RunningCli;
}

/** Prepares an installation without starting it. It is stopped and deleted when the test ends. */
export async function installation(t: TestContext): Promise<Installation> {
  const data = temporaryDirectory('holdfast-shards-');
  const config = await freeConfig(3);
  const origin = `http://127.0.0.1:${config.httpPort}`;
  const clients = new RepeatingClients(origin);
  const spawn = (...args: string[]) => startCli(['--data', data, ...args], asEnvironment(config));
  const run = (...args: string[]) => spawn(...args).ended;
  const holdfast = (...args: string[]) => stdoutOf(spawn(...args));
  t.after(async () => {
    await clients.stop();
    await run('stop');
    rmSync(data, { recursive: true, force: true });
  });
  return { data, origin, clients, run, holdfast, spawn };
}
