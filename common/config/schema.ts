import { Type, type Static, type TString } from '@sinclair/typebox';
import { DEFAULT_NAMESPACE } from '../deployment/kubernetes.ts';
import { DURABILITIES } from '../mysql/durability.ts';
import { parseTime } from '../values/time.ts';
import {
  choice,
  flag,
  integer,
  objectName,
  resources,
  section,
  text,
  type Platform,
} from './kinds.ts';
import { stringMap } from './kubernetes-kinds.ts';
import { BURST_MIB } from './memory.ts';
import { normalizeMysqlOption } from './mysql-options.ts';
import { accounts } from './sections/accounts.ts';
import { api } from './sections/api.ts';
import { backupSection } from './sections/backup.ts';
import { cluster, create, imagePullSecrets } from './sections/cluster.ts';
import { COUNT_SETTINGS } from './sections/counts.ts';
import { databases } from './sections/databases.ts';
import { gateway } from './sections/gateway.ts';
import { https } from './sections/https.ts';
import { monitoring } from './sections/monitoring.ts';
import { pods } from './sections/pods.ts';
import { readers } from './sections/readers.ts';
import { scheduling } from './sections/scheduling.ts';
import { shards } from './sections/shards.ts';
import { site } from './sections/site.ts';
import { expandableStorage, storage } from './sections/storage.ts';
import { virtualIp } from './sections/virtual-ip.ts';

/*
 * Defines every setting of an installation, for both platforms. Validation, environment variables,
 * `holdfast config`, the reference page and the JSON Schema are all derived from this file.
 * After a change, run `npm run docs` to regenerate the last two.
 *
 * - sections/: the larger groups of settings
 * - load.ts: reads the YAML file, `.env`, the environment and `--set`
 * - settings.ts, rules.ts: merge and validate the values
 */

/** The number of consecutive ports that the local stack uses, starting at `local.basePort`. */
export const PORT_SPAN = 90;

const MAX_MIB = 1_048_576;
const kubernetes = { platform: 'kubernetes' } as const;

const IMAGE = '[a-z0-9][a-z0-9._/:-]*(:[A-Za-z0-9._-]+|@sha256:[0-9a-f]{64})';

/** An image setting. It may be empty only if its default is. */
const image = (value: string, description: string): TString =>
  text(value, {
    description,
    expected: 'an image with a tag or digest',
    pattern: value === '' ? `^(${IMAGE})?$` : `^${IMAGE}$`,
  });

const GTID = /^[\da-f-]{36}(?::[a-z_]\w{0,31})?:\d+$/i;

function restorePoint(value: unknown): unknown {
  if (typeof value !== 'string' || value === '') return value;
  if (value.trim().toLowerCase() === 'now') return '';
  if (GTID.test(value.trim())) return value.trim().toLowerCase();
  // Require a date and a time zone, so that manifests do not depend on when or where they are
  // generated.
  if (!/^\s*\d{4}.*\d:\d.*(?:z|utc|gmt|[+-]\d\d(?::?\d\d)?)\s*$/i.test(value))
    throw new Error(
      'expected a date and time with a zone, such as 2026-12-17T10:00:00Z, or a GTID',
    );
  const utc = new Date(parseTime(value)).toISOString();
  return utc === value ? utc : utc.replace('.000Z', 'Z');
}

const mysql = section({
  config: Type.Unsafe<Record<string, string | number | boolean>>({
    type: 'object',
    default: {},
    expected: 'MySQL options by name',
    additionalProperties: Type.Unsafe({
      type: ['string', 'number', 'boolean'],
      expected: 'a single value',
      normalize: normalizeMysqlOption,
    }),
    description:
      'Options for the `[mysqld]` section of `my.cnf`, by name. Protected options are refused.',
  }),
  shards,
  bufferPoolMiB: integer(128, [32, MAX_MIB], {
    description:
      'Size of the InnoDB buffer pool, MiB. On Kubernetes, the default grows to about half of `mysql.resources.memory`.',
    localDefault: 96,
  }),
  burstMemoryMiB: integer(BURST_MIB, [64, MAX_MIB], {
    description:
      'Added to the memory limit of MySQL and backup containers, for connections, large rows and compressed transactions, MiB. A lower value reduces `max_connections`, and limits the size of a transaction if compression is on.',
    ...kubernetes,
  }),
  shutdownSeconds: integer(600, [20, 86_400], {
    description:
      'How long mysqld may take to shut down before it is killed, seconds. It is killed earlier after 20 seconds without disk activity.',
    needsRestart: true,
  }),
  warmUpSeconds: integer(600, [0, 86_400], {
    description:
      'How long a rolling restart waits for a restarted replica to reload its buffer pool, seconds. 0: it does not wait.',
  }),
  slowQueryMs: integer(0, [0, 3_600_000], {
    description: 'Logs statements that take longer than this, milliseconds; 0 disables the log.',
  }),
  performanceSchema: choice('minimal', ['minimal', 'full'], {
    description:
      "`minimal`: statement digests, and the instruments that holdfast reads. `full`: MySQL's default instrumentation, which needs more memory.",
  }),
  durability: choice('synced', DURABILITIES, {
    description:
      "What a replica has done with a write before it is acknowledged. `synced`: synced it to disk. `received`: only received it, which is faster, but loses the latest writes if that replica loses power and the primary's disk is lost too.",
  }),
  binlogCompatibility: flag(false, {
    description:
      'Writes the binary log for change data capture clients that need full row metadata, or do not support tagged GTIDs. Rules out `binlog_transaction_compression`, and the gateway closes a connection whose commit is in doubt.',
  }),
  storage: expandableStorage('2Gi', "a member's data and binary logs"),
  resources: resources('a MySQL container', '400m', '768Mi'),
});

const redis = section({
  layer: choice('sentinel', ['sentinel', 'double', 'sharded'], {
    description:
      'Redis topology. `sentinel`: one master with replicas. `double`: mirrored servers. `sharded`: one shard on each server.',
    variable: 'CACHE',
    needsRestart: true,
  }),
  replicas: COUNT_SETTINGS.redis,
  sentinels: COUNT_SETTINGS.sentinel,
  maxMemoryMiB: integer(64, [8, MAX_MIB], {
    description: 'Maximum size of the cache on each server, MiB.',
  }),
  storage: storage('64Mi', 'a Redis pod, which stores nothing on it'),
  resources: resources('a Redis container', '50m', '192Mi'),
  sentinelResources: resources('a Sentinel container', '20m', '64Mi'),
});

const web = section({
  replicas: COUNT_SETTINGS.web,
  cacheMemoryMB: integer(16, [0, 10_000], {
    description: 'Size of the response cache in each Koa process, MB; 0 disables it.',
    variable: 'CACHE_MEMORY_MB',
  }),
  resources: resources('a Koa container', '150m', '320Mi'),
});

const edge = section({
  cacheSeconds: integer(1, [0, 3600], {
    description: 'How long nginx caches the response to a GET, seconds; 0 disables it.',
    variable: 'EDGE_CACHE_SECONDS',
  }),
  replicas: COUNT_SETTINGS.edge,
  service: choice('NodePort', ['NodePort', 'LoadBalancer', 'ClusterIP'], {
    description:
      'Type of the Service for clients. `LoadBalancer` needs `api.auth`, and so does `NodePort` except on kind.',
    ...kubernetes,
  }),
  serviceAnnotations: stringMap('annotations', 'Annotations of that Service.'),
  drainSeconds: integer(30, [0, 3600], {
    description:
      'With `LoadBalancer`: how long a terminating nginx pod stays ready, so that the load balancer can remove it first, seconds.',
    ...kubernetes,
  }),
  nodePort: integer(30_080, [30_000, 32_767], {
    description: 'Port on the nodes, for a NodePort.',
    ...kubernetes,
  }),
  tls: https,
  virtualIp,
  resources: resources('an nginx container', '50m', '128Mi'),
});

const local = section(
  {
    port: integer(8000, [1, 65_535], {
      description: 'Port of the API on 127.0.0.1.',
      variable: 'PORT',
      needsRestart: true,
    }),
    basePort: integer(18_000, [1024, 65_535 - PORT_SPAN], {
      description: `Start of the range of ${PORT_SPAN} consecutive ports for MySQL, Redis and the other local processes.`,
      variable: 'HOLDFAST_BASE_PORT',
      needsRestart: true,
    }),
    dashboard: choice('demo', ['demo', 'read-only'], {
      description:
        'The dashboard that `holdfast start` serves. `demo`: runs test clients, and injects faults, for viewers with the key. `read-only`: only observes.',
      needsRestart: true,
    }),
    linkPort: integer(0, [0, 65_535], {
      description:
        'Set by drills: base port of the proxies that inject network faults; 0 for none.',
      variable: 'HOLDFAST_LINK_PORT',
      needsRestart: true,
    }),
  },
  'local',
);

/** The JSON Schema of all settings, with the annotations of kinds.ts. */
export const SCHEMA = section({
  platforms: Type.Unsafe<Platform[]>({
    type: 'array',
    items: { enum: ['local', 'kubernetes'], expected: 'local or kubernetes' },
    minItems: 1,
    default: ['kubernetes'],
    expected: 'a list of local and kubernetes',
    normalize: (value: unknown) =>
      typeof value === 'string' ? value.trim().split(/[\s,]+/) : value,
    description:
      'The platforms to which this file applies. It cannot be set by a variable or `--set`.',
  }),
  databaseOnly: flag(false, {
    description:
      'Runs only MySQL, the operator, the gateway and backups: no API, and so no Koa, Redis or nginx.',
    needsRestart: true,
  }),
  logLevel: choice('info', ['trace', 'debug', 'info', 'warn', 'error', 'fatal', 'silent'], {
    description: 'Log level of the service and the operator. `debug` logs every request.',
    variable: 'LOG_LEVEL',
  }),
  namespace: text(DEFAULT_NAMESPACE, {
    description: 'A dedicated namespace for this installation.',
    ...kubernetes,
    pattern: '^[a-z0-9]([-a-z0-9]{0,40}[a-z0-9])?$',
    expected: 'a DNS label of at most 42 characters',
  }),
  imagePullPolicy: choice('IfNotPresent', ['IfNotPresent', 'Always'], {
    description: 'For all containers.',
    ...kubernetes,
  }),
  imagePullSecrets,
  cluster,
  create,
  scheduling,
  pods,
  images: section(
    {
      holdfast: image(
        'holdfast:dev',
        'Image of the service, the operator, the sync proxy and the backup process.',
      ),
      syncProxy: image(
        '',
        'Image of the sync proxy. Pin it so that a new `images.holdfast` restarts no MySQL pod. Empty: `images.holdfast`.',
      ),
      keepalived: image(
        'holdfast-keepalived:dev',
        'Image of keepalived and its agent, only for `edge.virtualIp`.',
      ),
      mysql: image('mysql:9.7', 'Image of MySQL.'),
      mysqlExporter: image(
        'quay.io/prometheus/mysqld-exporter:v0.21.0',
        'Image of mysqld_exporter, only for `monitoring.mysqlExporter`. It needs a shell.',
      ),
      redis: image('redis:8.10', 'Image of Redis and Sentinel.'),
      nginx: image('nginx:1.30', 'Image of nginx.'),
      restic: image('restic/restic:0.18.1', 'Image of restic, only for backup and restore.'),
    },
    'kubernetes',
  ),
  mysql,
  tls: section(
    {
      secret: objectName(
        'Secret',
        "A Secret with MySQL's certificate, as cert-manager writes it. Empty: the operator issues one.",
      ),
    },
    'kubernetes',
  ),
  gateway,
  readers,
  site,
  databases,
  accounts,
  redis,
  web,
  edge,
  api,
  operator: section(
    {
      replicas: integer(2, [1, 5], { description: 'Number of operator pods. One is the leader.' }),
      resources: resources('an operator container', '250m', '256Mi'),
      migrationResources: resources('the schema migration container', '10m', '192Mi'),
      followerMemoryMiB: integer(2048, [256, MAX_MIB], {
        description:
          'Added to the memory limit of the maintenance container, for the follower of `holdfast migrate`, MiB.',
      }),
    },
    'kubernetes',
  ),
  backup: backupSection,
  restore: section(
    {
      repository: text('', {
        description:
          'A new installation starts with the data in this restic repository. Empty: it starts without data.',
      }),
      until: text('', {
        description:
          'For point-in-time recovery: a time with its zone, or the GTID before which to stop. Empty or `now`: the latest state.',
        normalize: restorePoint,
      }),
      cluster: text('', {
        description:
          'ID of the cluster, if the repository holds several. With shards, one for each, separated by commas.',
      }),
      events: choice('auto', ['auto', 'hold', 'run'], {
        description:
          'Whether scheduled events wait for `holdfast resume --events`. `auto`: they do with `restore.until` or `restore.staging`.',
      }),
      staging: flag(false, {
        description:
          "Makes the installation a [staging copy](../guides/backup.md#copy-production-to-staging): none of the original's passwords work, events are held, and `backup.repository` is refused.",
      }),
      serviceAccount: objectName(
        'ServiceAccount',
        'An existing ServiceAccount whose cloud identity may use that repository. The MySQL pods have it while `restore.repository` is set.',
      ),
    },
    'kubernetes',
  ),
  monitoring,
  local,
});

/** All settings, with their defaults filled in. */
export type Settings = Static<typeof SCHEMA>;
