import { existsSync, readFileSync } from 'node:fs';
import type { Settings } from '../../../common/config/schema.ts';
import { Problem } from '../../../common/errors/problem.ts';
import type { Site } from '../../../common/mysql/sites.ts';
import { pathsIn } from '../stack/layout.ts';

/** Whether the installation is one of two sites. */
export function hasOtherSite(dataDir: string): boolean {
  const { site: path } = pathsIn(dataDir);
  return existsSync(path) && (JSON.parse(readFileSync(path, 'utf8')) as Site).peer !== undefined;
}

/** @throws Problem if two sites cannot work with these settings */
export function checkSiteSettings({ mysql, gateway }: Settings, shards = mysql.shards): void {
  const [needed] = [
    shards > 1 && 'a single shard',
    mysql.durability !== 'synced' && 'mysql.durability: synced',
    gateway.replicas === 0 && 'a gateway, but gateway.replicas is 0',
    gateway.tls.certificate !== '' && 'the generated certificate, but gateway.tls is set',
  ].filter((text) => text !== false);
  if (needed !== undefined)
    throw new Problem(`A standby site needs ${needed}.`, { code: 'INVALID_CONFIG' });
}

/** @throws Problem if there is another site, which the operation would leave unable to follow */
export function refuseWithOtherSite(dataDir: string, operation: string): void {
  if (!hasOtherSite(dataDir)) return;
  throw new Problem(
    `${operation} is not supported while there are two sites. Run npx holdfast site remove on the writable site, and create the standby again afterward.`,
    { code: 'OPERATION_REFUSED' },
  );
}
