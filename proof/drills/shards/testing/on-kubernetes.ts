import assert from 'node:assert/strict';
import { backupSecret } from '../../../../backup/testing/s3-pod.ts';
import { shardNamespace } from '../../../../common/deployment/shards.ts';
import { API_PATH } from '../../../../common/names.ts';
import { signalServer, SERVERS } from '../../../../platform/kubernetes/processes.ts';
import { shardOfId } from '../../../../service/shards/map.ts';
import { Installation, URLS } from '../../kubernetes/testing/installation.ts';
import { RepeatingClients } from '../clients.ts';

/** Settings for a small installation, because the test cluster's nodes share two cores. */
const SMALL = [
  'mysql.resources.cpu=300m',
  'operator.replicas=1',
  'redis.layer=double',
  'web.replicas=2',
  'web.resources.cpu=250m',
];
const [ORIGIN = ''] = URLS;

/** Returns the HTTP status of a GET request. @param path appended to the API's base path */
export async function readStatus(path: string): Promise<number> {
  const response = await fetch(ORIGIN + API_PATH + path, { signal: AbortSignal.timeout(60_000) });
  await response.arrayBuffer();
  return response.status;
}

/** A sharded installation. Only `clients` may write rows to it. */
export class ShardedInstallation extends Installation {
  readonly clients = new RepeatingClients(ORIGIN);

  constructor(namespace: string, ...settings: readonly string[]) {
    super(namespace, [...SMALL, ...settings], [backupSecret()]);
  }

  /**
   * Waits until the API serves requests. Unlike the base class, it probes with a read, so that the
   * tables contain only the test clients' rows.
   */
  override async serving(): Promise<void> {
    await this.rolledOut('deployment/web', 'deployment/edge');
    await this.until('A first list', async () => (await readStatus('')) === 200);
    await this.ready();
  }

  override async remove(): Promise<void> {
    await this.clients.stop();
    await super.remove();
  }

  shard(shard: number): Installation {
    return new Installation(shardNamespace(this.namespace, shard));
  }

  untilHealthy(count: number): Promise<void> {
    return this.untilStatus(
      `${count} healthy shards`,
      ({ shards }) =>
        shards?.length === count &&
        shards.every(
          (one) => one.joined && one.situation === 'healthy' && one.problems.length === 0,
        ),
    );
  }

  async killPrimary(shard: number): Promise<void> {
    const own = this.shard(shard);
    await signalServer(own, await own.primary(), SERVERS.mysql, 'KILL');
  }

  /**
   * Waits until the clients have written to every shard, stops them, and asserts that the tables
   * contain exactly the acknowledged rows.
   * @returns the result of {@link rows}
   */
  async verify(count: number): Promise<readonly string[]> {
    const { clients } = this;
    const before = clients.ids.size;
    await this.until(`Writes to ${count} shards`, async () => {
      const written = [...clients.ids.values()].slice(before);
      const shards = new Set(written.map(shardOfId));
      return clients.failures.length > 0 || (written.length > 20 && shards.size === count);
    });
    await clients.stop();
    assert.deepEqual(clients.failures, []);
    const rows = await this.rows(count);
    assert.deepEqual(rows, [...clients.ids].map((entry) => entry.join(' ')).toSorted());
    return rows;
  }

  /**
   * Reads all rows from each shard's primary, and returns them as sorted strings of the form
   * `ADDRESS ID`.
   */
  async rows(count: number): Promise<readonly string[]> {
    const rows: string[] = [];
    for (let shard = 0; shard < count; shard += 1) {
      const sql = "SELECT CONCAT(address, ' ', id) FROM holdfast.property";
      const text = await this.holdfast('--shard', `${shard}`, 'mysql', '-NBe', sql);
      const own = text.split('\n').filter(Boolean);
      for (const row of own) assert.equal(shardOfId(Number(row.split(' ')[1])), shard);
      rows.push(...own);
    }
    return rows.toSorted();
  }
}
