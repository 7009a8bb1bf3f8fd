import {
  APP,
  LABELS,
  PORTS,
  WORKLOADS,
  serviceHost,
} from '../../../common/deployment/kubernetes.ts';
import {
  SHARDS_CONFIG_MAP,
  furtherShards,
  joinedKey,
  pendingKey,
  shardNamespace,
} from '../../../common/deployment/shard-names.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import { grow } from '../../../service/shards/grow.ts';
import { generationOf } from '../../../service/shards/map.ts';
import type { ObservedShard, ObservedShards, Shards } from '../../maintenance/shards/adapter.ts';
import { next } from '../../maintenance/shards/next.ts';
import { gatewaysWithout } from './clients.ts';
import { DECLARED } from './declared.ts';
import { ShardLinks } from './shard-links.ts';
import { observeRollout } from './web-rollout.ts';

/**
 * Timeouts for the steps of adding a shard. The maintenance reconciler retries a step that times
 * out.
 */
const RESPONSE_MS = 5000;
const GROW_MS = 30_000;

/**
 * Adds shards on Kubernetes. Applying the manifests already starts the shards, runs their schema
 * migrations and rolls out the web pods, so this class only waits for those steps.
 */
export class KubernetesShards implements Shards {
  readonly declared = DECLARED.shards;
  readonly #kube: Kube;
  readonly #links: ShardLinks;
  /**
   * For each shard, the last error from reading or copying its credentials, or an empty string
   * after a success.
   */
  readonly #problems = new Map<number, string>();
  /** The number of shards that are known to be fully added. Those shards are not queried again. */
  #joined = 1;

  constructor(kube: Kube) {
    this.#kube = kube;
    this.#links = new ShardLinks(kube);
  }

  /**
   * Updates the copies of the shards' Secrets, and records the pending work for `holdfast status`.
   * @returns a description of the pending work; empty when all shards are in use
   */
  async keep(): Promise<string> {
    const count = this.declared;
    for (let shard = 0; shard < count; shard += 1) {
      const problem = await this.#links.link(shard).catch(({ message }: Error) => message);
      this.#problems.set(shard, problem ?? '');
    }
    const { kind, reason } = next({ kind: 'shards', count }, await this.observe(count));
    const reasons = new Set([...this.#problems.values(), kind === 'done' ? '' : reason]);
    const pending = [...reasons].filter(Boolean).join('; ');
    if (pending === '') this.#links.disconnect();
    await this.#record({
      [pendingKey(count)]: pending,
      ...(kind === 'done' && { [joinedKey(count)]: 'yes' }),
    });
    return pending;
  }

  async observe(count: number): Promise<ObservedShards> {
    const base = { isJoined: count <= this.#joined, shards: [], isPublished: true, outdated: [] };
    if (base.isJoined) return base;
    const shards = await Promise.all(
      [0, ...furtherShards(count)].map((one) => this.#observeShard(one, count)),
    );
    if (shards.some(({ pending }) => pending !== undefined)) return { ...base, shards };
    const { data = {} } = (await this.#kube.find('configMaps', SHARDS_CONFIG_MAP)) ?? {};
    if (!(joinedKey(count) in data) || shards.some(({ lacksKeys }) => lacksKeys === true))
      return { ...base, shards, rollout: await this.#rollout(count) };
    this.#joined = count;
    return { ...base, isJoined: true };
  }

  async join(count: number, report: (text: string) => void): Promise<void> {
    if (DECLARED.hasApi) {
      const clients = [0, ...furtherShards(count)].map((shard) => this.#links.withPrimary(shard));
      await grow(await Promise.all(clients), report, AbortSignal.timeout(GROW_MS));
    }
    await this.#record({ [joinedKey(count)]: 'yes', [pendingKey(count)]: '' });
    this.#joined = count;
  }

  async #observeShard(
    shard: number,
    count: number,
  ): Promise<ObservedShard & { readonly lacksKeys?: boolean }> {
    const problem =
      this.#problems.get(shard) ?? 'waiting for the maintenance pod to get the new shards';
    if (problem !== '') return { state: 'started', pending: problem };
    if (!DECLARED.hasApi) return { state: 'prepared' };
    try {
      const { shards, generation } = await this.#links.checkedRouting(shard);
      const needsBackup = DECLARED.awaitsBackups && shard > 0 && shards <= shard;
      const backup = needsBackup ? await this.#missingBackup(shard) : undefined;
      return {
        state: 'prepared',
        backup,
        lacksKeys: shards < count || generation < generationOf(count),
      };
    } catch (error) {
      return { state: 'started', pending: (error as Error).message };
    }
  }

  async #missingBackup(shard: number): Promise<ObservedShard['backup']> {
    const host = serviceHost(WORKLOADS.backup, shardNamespace(this.#kube.namespace, shard));
    const signal = AbortSignal.timeout(RESPONSE_MS);
    const { provenAt, problem = null } = (await fetch(`http://${host}:${PORTS.backup}/status`, {
      signal,
    })
      .then((response) => response.json())
      .catch(() => ({}))) as { readonly provenAt?: unknown; readonly problem?: string | null };
    return typeof provenAt === 'string' ? undefined : { problem };
  }

  async #rollout(count: number): Promise<string | undefined> {
    const web = DECLARED.hasApi ? await observeRollout(this.#kube, 'web', count) : undefined;
    if (web !== undefined || !DECLARED.hasGateway) return web;
    // Also waits for the operator's rollout, because its pods install the gateway's stored
    // procedures on the new shards.
    const operator = await observeRollout(this.#kube, 'operator', count);
    if (operator !== undefined) return operator;
    const gateways = await gatewaysWithout(this.#kube, ({ shards }) => shards >= count);
    return gateways.length > 0
      ? `waiting for ${gateways.join(', ')} to get ${count} shards`
      : undefined;
  }

  async #record(data: Record<string, string>): Promise<void> {
    const metadata = { name: SHARDS_CONFIG_MAP, labels: { [LABELS.name]: APP } };
    if (await this.#kube.find('configMaps', SHARDS_CONFIG_MAP))
      await this.#kube.patch('configMaps', SHARDS_CONFIG_MAP, { data });
    else await this.#kube.create('configMaps', { metadata, data });
  }
}
