import { isDeepStrictEqual } from 'node:util';
import { CERTIFICATE_SECRET, membersIn } from '../../../common/deployment/kubernetes.ts';
import { shardNamespace, shardSecret } from '../../../common/deployment/shard-names.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import { connect, type Client } from '../../../common/mysql-client/index.ts';
import { DATABASE, USERS } from '../../../common/names.ts';
import {
  readSecret,
  writeSecret,
  type Values,
} from '../../../operator/kubernetes/secrets/secret.ts';
import { hasLostRows } from '../../../service/shards/grow.ts';
import { readRouting, type RoutingRow } from '../../../service/shards/routing-row.ts';
import { DECLARED } from './declared.ts';
import { readCredentials, shareSecret } from './shard-secrets.ts';

const RESPONSE_MS = 5000;

/**
 * Connects the maintenance reconciler to the shards, and shares the shards' credentials with the
 * other pods. While a shard is not ready, each method throws an error that names what is missing.
 */
export class ShardLinks {
  readonly #kube: Kube;
  readonly #credentials = new Map<number, Values>();
  readonly #clients = new Map<number, Client>();

  constructor(kube: Kube) {
    this.#kube = kube;
  }

  /**
   * Reads a shard's credentials, and copies them to the main namespace once the shard is ready for
   * use.
   */
  async link(shard: number): Promise<void> {
    const kube = this.#kube;
    if (shard > 0) for (const name of DECLARED.sharedSecrets) await shareSecret(kube, shard, name);
    const name = shardSecret(shard);
    // The shard's Secret has a copy in the main namespace. Read the copy first, then the original.
    // If a password rotation updates the copy in between, the write below fails with a conflict
    // instead of storing stale passwords.
    const found = shard > 0 ? await readSecret(kube.api, kube.paths.secrets(name)) : undefined;
    const values = await readCredentials(kube, shard);
    if (!isDeepStrictEqual(values, this.#credentials.get(shard))) this.disconnect([shard]);
    this.#credentials.set(shard, values);
    if (shard === 0 || isDeepStrictEqual(found?.values, values)) return;
    await (DECLARED.hasApi ? this.checkedRouting(shard) : this.withPrimary(shard));
    await writeSecret(kube.api, kube.paths.secrets(), { name, found, values });
  }

  /**
   * Reads a shard's row of the `shard_routing` table, and compares the row with that of shard 0.
   * @throws Error if the rows show that either shard has lost its data
   */
  async checkedRouting(shard: number): Promise<RoutingRow> {
    const before = await this.#routing(0);
    if (shard === 0) return before;
    const own = await this.#routing(shard);
    const isLost = hasLostRows(before, own);
    if (!isLost && !hasLostRows(own, await this.#routing(0))) return own;
    throw new Error(
      `shard ${shard} is not used, because shard ${isLost ? shard : 0} has had rows, and now has an empty or outdated cluster. See "A lost shard" in docs/guides/shards.md`,
    );
  }

  async #routing(shard: number): Promise<RoutingRow> {
    const row = await readRouting(await this.withPrimary(shard)).catch((cause: unknown) => {
      throw new Error(`waiting for a primary of shard ${shard}`, { cause });
    });
    if (row?.shard === shard) return row;
    const namespace = shardNamespace(this.#kube.namespace, shard);
    throw new Error(
      `waiting for the migration of shard ${shard} (kubectl -n ${namespace} logs -l app.kubernetes.io/component=operator -c migrations)`,
    );
  }

  async withPrimary(shard: number): Promise<Client> {
    const values = this.#credentials.get(shard);
    if (values === undefined) throw new Error(`waiting for the passwords of shard ${shard}`);
    const db =
      this.#clients.get(shard) ??
      connect({
        members: membersIn(shardNamespace(this.#kube.namespace, shard)),
        user: USERS.service,
        password: values[USERS.service] ?? '',
        ca: values[CERTIFICATE_SECRET.ca] ?? '',
        database: DATABASE,
        poolSize: 1,
      });
    this.#clients.set(shard, db);
    await db.topology.waitForPrimary(AbortSignal.timeout(RESPONSE_MS)).catch((cause: unknown) => {
      throw new Error(`waiting for a primary of shard ${shard}`, { cause });
    });
    return db;
  }

  disconnect(shards: Iterable<number> = this.#clients.keys()): void {
    for (const shard of shards) {
      void this.#clients.get(shard)?.close();
      this.#clients.delete(shard);
    }
  }
}
