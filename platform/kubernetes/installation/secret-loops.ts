import { setTimeout as sleep } from 'node:timers/promises';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import { print } from '../../../common/terminal/command.ts';
import { keyOf } from '../../maintenance/databases/adapter.ts';
import { requestFor } from '../../maintenance/databases/declared.ts';
import type { Placed, Results } from '../../maintenance/databases/next.ts';
import { databases } from '../../maintenance/databases/operation.ts';
import { runInline } from '../../maintenance/inline.ts';
import type { Installation } from '../../maintenance/installation.ts';
import { DeclaredLogins } from './declared-logins.ts';
import { DECLARED } from './declared.ts';
import type { KubernetesShards } from './shard-rollout.ts';

/*
 * Background loops that reconcile the Secrets of shards and declared databases. Pods wait for these
 * Secrets, so the loops keep running during a maintenance operation, such as an upgrade that lasts
 * hours. The loops never restart a process.
 */

const ROUND_MS = 5000;

interface Round {
  readonly text: string;
  /** Whether nothing is left to do until a Secret changes. */
  readonly isDone: boolean;
}

interface Loop {
  readonly signal: AbortSignal;
  /** Resolves when an object that the loop has read changes. */
  readonly untilChange: () => Promise<void>;
}

/** Repeats a task until the signal aborts, and logs each result or error that is new. */
async function repeat(task: () => Promise<Round>, { signal, untilChange }: Loop): Promise<void> {
  for (let logged = ''; !signal.aborted;) {
    const { text, isDone } = await task().catch(({ message }: Error) => ({
      text: `${message}\nIt is retried automatically.`,
      isDone: false,
    }));
    if (text !== logged && text !== '') print(text);
    logged = text;
    await sleep(ROUND_MS, undefined, { signal }).catch(() => undefined);
    if (isDone) await untilChange();
  }
}

export async function keepShards(shards: KubernetesShards, loop: Loop): Promise<void> {
  if (shards.declared === 1) return;
  await repeat(async () => {
    const pending = await shards.keep();
    return { text: pending || `all ${shards.declared} shards are in use`, isDone: pending === '' };
  }, loop);
}

/**
 * Creates the databases and accounts that the settings declare, and keeps their passwords, Secrets
 * and copies current until the signal aborts.
 * @returns at once, a function that reports why they are not ready, or null if they are
 */
export function keepDatabases(
  kube: Kube,
  installation: Installation,
  loop: Loop,
): () => string | null {
  const { signal } = loop;
  const { accounts } = requestFor(DECLARED.databases);
  if (accounts.length === 0) return () => null;
  const logins = new DeclaredLogins(kube, accounts, (due) => create(installation, due, signal));
  void repeat(async () => {
    const failures = await logins.reconcile();
    if (failures.length > 0) throw new Error(failures.join('\n'));
    return { text: 'All declared databases are ready.', isDone: true };
  }, loop);
  return () => (signal.aborted ? pendingWithoutLease() : logins.pending);
}

/** Why a pod that is not the leader cannot report the declared databases as ready. */
export const pendingWithoutLease = (): string | null =>
  DECLARED.databases.length === 0
    ? null
    : 'The maintenance pod is waiting for its Lease. If this lasts, check its log.';

/** Runs the `databases` operation, logs its changes, and returns the result of each account. */
async function create(
  installation: Installation,
  accounts: readonly Placed[],
  signal: AbortSignal,
): Promise<Results> {
  let results: Results = {};
  const operation: typeof databases = {
    ...databases,
    next(request, observed) {
      results = observed;
      return databases.next(request, observed);
    },
  };
  const context = { installation, report: () => {}, signal };
  const unfinished = await runInline(operation, { kind: 'databases', accounts }, context).then(
    () => ({ text: '' }),
    ({ message }: Error) => ({ text: message, code: 'FAILED' }) as const,
  );
  for (const result of Object.values(results))
    if (result?.code === undefined && result?.text) print(result.text);
  return Object.fromEntries(
    accounts
      .map(keyOf)
      .map((key) => [key, Object.hasOwn(results, key) ? results[key] : unfinished]),
  );
}
