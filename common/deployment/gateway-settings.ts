import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/*
 * How settings reach a running gateway. It polls a directory with one file for each variable, as
 * Kubernetes mounts them, and reports which values it has applied.
 */

/** The variable with the path of that directory. Its files override the environment. */
export const SETTINGS_VARIABLE = 'GATEWAY_SETTINGS';

/** On the metrics port, for loopback clients. A gateway without the directory responds with 404. */
export const APPLIED_PATH = '/settings';

/** A changed annotation makes kubelet update a pod's volumes at once, not within a minute. */
export const REFRESH_ANNOTATION = 'holdfast/settings-changed-at';

export type GatewayVariables = Readonly<Record<string, string>>;

/** The response at {@link APPLIED_PATH}. */
export interface Applied {
  readonly shards: number;
  /** Of each file's content. */
  readonly digests: GatewayVariables;
}

export const passwordVariable = (shard: number): string =>
  `MYSQL_SERVICE_PASSWORD${shard === 0 ? '' : `_${shard}`}`;

export const readVariables = (directory: string): GatewayVariables =>
  Object.fromEntries(
    readdirSync(directory)
      .filter((name) => /^[A-Z][A-Z\d_]*$/.test(name))
      .map((name) => [name, readFileSync(join(directory, name), 'utf8')]),
  );

export const digestsOf = (variables: GatewayVariables): GatewayVariables =>
  Object.fromEntries(
    Object.entries(variables).map(([name, value]) => [
      name,
      createHash('sha256').update(value).digest('hex').slice(0, 16),
    ]),
  );

export const hasApplied = ({ digests }: Applied, wanted: GatewayVariables): boolean =>
  Object.entries(digestsOf(wanted)).every(([name, digest]) => digests[name] === digest);
