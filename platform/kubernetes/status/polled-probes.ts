import { setTimeout as sleep } from 'node:timers/promises';
import { PORTS } from '../../../common/deployment/kubernetes.ts';
import { fetchJson } from '../../../common/system/http.ts';
import type { BackupView } from '../../../data/backup/status.ts';
import type { OperatorView } from '../../../operator/view.ts';
import type { Forwards } from '../access/forwards.ts';
import { BACKUP_CONTAINER, leaderIn } from '../access/in-pods.ts';
import type { InstalledStack } from './installed-stack.ts';
import { EXEC_PROBES, type Probes } from './probes.ts';

const RESPONSE_MS = 3000;
/** How long a script's output is reused, and how long a poll waits for the first one. */
const REUSED_MS = 5000;
const FIRST_MS = 1000;

async function statusAt<T>(forwards: Forwards, name: string, port: number): Promise<T> {
  const local = await forwards.to({ metadata: { name } }, port);
  return (await fetchJson(local, '/status', RESPONSE_MS)) as T;
}

/**
 * Probes for a status that is polled. They start no Node.js process in a pod, and a pod on a lost
 * node does not hold up a poll.
 */
export class PolledProbes implements Probes {
  readonly #forwards = new Map<string, Forwards>();
  readonly #outputs = new Map<string, { output: string; dueMs: number }>();

  /** Uses a shard's port forwarding from now on. */
  add({ kube, forwards }: InstalledStack): void {
    this.#forwards.set(kube.namespace, forwards);
  }

  readonly operator: Probes['operator'] = async (kube) => {
    const forwards = this.#forwards.get(kube.namespace);
    if (forwards === undefined) return await EXEC_PROBES.operator(kube);
    const leader = await leaderIn(kube);
    return leader === '' ? null : await statusAt<OperatorView>(forwards, leader, PORTS.operator);
  };

  readonly backup: Probes['backup'] = (kube) => {
    const forwards = this.#forwards.get(kube.namespace);
    if (forwards === undefined) return EXEC_PROBES.backup(kube);
    return statusAt<BackupView>(forwards, BACKUP_CONTAINER.pod, PORTS.backup);
  };

  readonly script: Probes['script'] = async (kube, where, script) => {
    const key = `${kube.namespace}/${where.pod}/${where.container}`;
    const isFirst = !this.#outputs.has(key);
    const kept = this.#outputs.getOrInsertComputed(key, () => ({ output: '', dueMs: 0 }));
    if (performance.now() < kept.dueMs) return kept.output;
    kept.dueMs = Infinity;
    const read = EXEC_PROBES.script(kube, where, script)
      .catch(() => '')
      .then((output) => Object.assign(kept, { output, dueMs: performance.now() + REUSED_MS }));
    if (isFirst) await Promise.race([read, sleep(FIRST_MS, undefined, { ref: false })]);
    return kept.output;
  };
}
