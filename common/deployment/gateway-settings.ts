import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/*
 * Live reloading of gateway settings. A gateway watches a directory that has one file per variable,
 * like a Kubernetes volume mount, and reports which values it has applied.
 */

/**
 * The environment variable that holds the settings directory's path. Files in that directory
 * override the environment.
 */
export const SETTINGS_VARIABLE = 'GATEWAY_SETTINGS';

/**
 * The endpoint that reports the applied settings to loopback clients, on the metrics port. A
 * gateway without a settings directory responds with 404.
 */
export const APPLIED_PATH = '/settings';

/** Changing this annotation makes kubelet refresh a pod's volumes now, not up to a minute later. */
export const REFRESH_ANNOTATION = 'holdfast/settings-changed-at';

export type GatewayVariables = Readonly<Record<string, string>>;

/** The response at {@link APPLIED_PATH}. */
export interface Applied {
  readonly shards: number;
  /** A digest of each variable's applied value. */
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
