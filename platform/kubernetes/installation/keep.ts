import { setTimeout as sleep } from 'node:timers/promises';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import { secretNameOf } from '../../../common/mysql/database-names.ts';
import { print } from '../../../common/terminal/command.ts';
import { requestFor } from '../../../maintenance/databases/declared.ts';
import { keyOf } from '../../../maintenance/databases/home.ts';
import { databases } from '../../../maintenance/databases/operation.ts';
import { runInline } from '../../../maintenance/inline.ts';
import type { Installation } from '../../../maintenance/installation.ts';
import { DECLARED } from './declared.ts';
import type { KubernetesShards } from './shards.ts';

/*
 * Background loops that reconcile the Secrets of shards and declared databases. Pods wait for these
 * Secrets, so the loops keep running during a maintenance operation, such as an upgrade that lasts
 * hours. The loops never restart a process.
 */

const ROUND_MS = 5000;

/** Repeats a task until the signal aborts, and logs each result or error that is new. */
export async function repeat(task: () => Promise<string>, signal: AbortSignal): Promise<void> {
  for (let logged = ''; !signal.aborted;) {
    const text = await task().catch(
      ({ message }: Error) => `${message}\nIt is retried automatically.`,
    );
    if (text !== logged && text !== '') print(text);
    logged = text;
    await sleep(ROUND_MS, undefined, { signal }).catch(() => undefined);
  }
}

export async function keepShards(shards: KubernetesShards, signal: AbortSignal): Promise<void> {
  if (shards.declared === 1) return;
  await repeat(
    async () => (await shards.keep()) || `all ${shards.declared} shards are in use`,
    signal,
  );
}

/**
 * Creates the databases and accounts that the settings declare. Repeats that whenever an account's
 * Secret is missing.
 */
export async function keepDatabases(
  kube: Kube,
  installation: Installation,
  signal: AbortSignal,
): Promise<void> {
  const request = requestFor(DECLARED.databases);
  const names = request.accounts.map((one) => secretNameOf(keyOf(one)));
  if (names.length === 0) return;
  let isReady = false;
  await repeat(async () => {
    for (const name of names) isReady &&= (await kube.find('secrets', name)) !== undefined;
    if (isReady) return '';
    const changes = await runInline(databases, request, { installation, report: () => {}, signal });
    isReady = true;
    return `${changes}\nAll declared databases are ready.`.trimStart();
  }, signal);
}
