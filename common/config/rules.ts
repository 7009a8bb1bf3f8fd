import { FIELDS } from './fields.ts';
import type { Platform, Violation } from './kinds.ts';
import { INSTRUMENTATION_MIB, MYSQLD_MIB } from './memory.ts';
import {
  GENERATED_PASSWORD_LENGTH,
  rejectsGeneratedPasswords,
  undoesBinlogCompatibility,
} from './mysql-options.ts';
import { mebibytes } from './quantity.ts';
import { PORT_SPAN, type Settings } from './schema.ts';
import { apiViolations } from './sections/api.ts';
import { countViolations } from './sections/counts.ts';
import { gatewayViolations } from './sections/gateway.ts';
import { httpsViolations } from './sections/https.ts';
import { monitoringViolations } from './sections/monitoring.ts';
import { podViolations } from './sections/pods.ts';
import { readerViolations } from './sections/readers.ts';
import { shardViolations } from './sections/shards.ts';
import { siteViolations } from './sections/site.ts';
import { storageViolations } from './sections/storage.ts';
import { virtualIpViolations } from './sections/virtual-ip.ts';
import { valueAt } from './tree.ts';

/** Memory of Redis in addition to its data, MiB: buffers, and the fork of a full resynchronization. */
const REDIS_MIB = 64;
/**
 * The minimum memory or volume size. Anything smaller is a mistyped unit, such as `512m` for
 * `512Mi`.
 */
const LEAST_MIB = 2;

/**
 * Kubernetes system namespaces. They are rejected because holdfast's policies would affect
 * everything in such a namespace, and so would uninstalling holdfast.
 */
const RESERVED_NAMESPACE = /^(?:default|kube-.*)$/;
const REMOTE_REPOSITORY = /^(?:|(?:s3|rest|azure|gs|b2|swift):\S+)$/;
/** A URL with a password, unless that is `$(NAME)`, which Kubernetes replaces in the pod. */
const WITH_PASSWORD = /\/\/[^/:[]*:(?!\d+\/|\$\(\w+\)@).*@/;

function* onKubernetes(settings: Settings): Generator<Violation> {
  const { namespace, mysql, redis } = settings;
  if (RESERVED_NAMESPACE.test(namespace))
    yield [
      'namespace',
      `"${namespace}" is a system namespace: choose a dedicated namespace for holdfast`,
    ];
  for (const { path } of FIELDS.filter((field) => /\.(?:memory|size)$/.test(field.path))) {
    const quantity = String(valueAt(settings, path));
    if (mebibytes(quantity) < LEAST_MIB)
      yield [path, `"${quantity}" is 1 MiB or less: use the suffix Mi or Gi`];
  }
  yield* storageViolations(settings);
  yield* podViolations(settings.pods);
  const room = mebibytes(mysql.resources.memory) - MYSQLD_MIB;
  if (mysql.bufferPoolMiB > room)
    yield [
      'mysql.bufferPoolMiB',
      `${mysql.bufferPoolMiB} does not fit into mysql.resources.memory (${mysql.resources.memory}): set that to at least ${mysql.bufferPoolMiB + MYSQLD_MIB}Mi`,
    ];
  else if (mysql.performanceSchema === 'full' && mysql.bufferPoolMiB + INSTRUMENTATION_MIB > room)
    yield [
      'mysql.performanceSchema',
      `full needs ${INSTRUMENTATION_MIB} MiB, which do not fit into mysql.resources.memory (${mysql.resources.memory}): set that to at least ${mysql.bufferPoolMiB + MYSQLD_MIB + INSTRUMENTATION_MIB}Mi`,
    ];
  if (redis.maxMemoryMiB + REDIS_MIB > mebibytes(redis.resources.memory))
    yield [
      'redis.maxMemoryMiB',
      `${redis.maxMemoryMiB} does not fit into redis.resources.memory (${redis.resources.memory}): set that to at least ${redis.maxMemoryMiB + REDIS_MIB}Mi`,
    ];
  if (settings.restore.staging && settings.backup.repository !== '')
    yield [
      'backup.repository',
      "a staging copy (restore.staging) must not write to the original's backups: remove this setting, and it uses its built-in repository",
    ];
  if (settings.restore.staging && settings.edge.virtualIp.enabled)
    yield [
      'edge.virtualIp.enabled',
      "a staging copy (restore.staging) must not compete for the original's address: turn this off",
    ];
  for (const name of ['backup', 'restore'] as const) {
    if (!REMOTE_REPOSITORY.test(settings[name].repository))
      yield [
        `${name}.repository`,
        'pods cannot reach a directory or use SSH: expected s3:https://SERVER/BUCKET, or rest:, azure:, gs:, b2: or swift:',
      ];
    if (WITH_PASSWORD.test(settings[name].repository))
      yield [
        `${name}.repository`,
        'the password in this URL would be written to the manifests: remove USER:PASSWORD@, and add the keys RESTIC_REST_USERNAME and RESTIC_REST_PASSWORD to the Secret holdfast-backup',
      ];
  }
}

function* onThisMachine({ local: { port, basePort } }: Settings): Generator<Violation> {
  const last = basePort + PORT_SPAN - 1;
  if (port >= basePort && port <= last)
    yield [
      'local.port',
      `${port} is in the range of local.basePort (${basePort} to ${last}): choose another port`,
    ];
}

function* binlogViolations({ mysql }: Settings): Generator<Violation> {
  if (!mysql.binlogCompatibility) return;
  for (const [option, value] of Object.entries(mysql.config)) {
    if (undoesBinlogCompatibility(option, value))
      yield [
        'mysql.binlogCompatibility',
        `conflicts with mysql.config.${option}: remove that option`,
      ];
  }
}

function* passwordViolations({ mysql }: Settings): Generator<Violation> {
  if (rejectsGeneratedPasswords(mysql.config))
    yield [
      'mysql.config.plugin_load_add',
      `validate_password would reject the passwords that holdfast generates: add validate_password_policy: LOW and keep validate_password_length at ${GENERATED_PASSWORD_LENGTH} or less, or remove the plugin`,
    ];
}

/**
 * Checks platform-specific and cross-setting rules, after each setting was validated on its own.
 */
export const violations = (settings: Settings, platform: Platform): readonly Violation[] => [
  ...(platform === 'local' ? onThisMachine(settings) : onKubernetes(settings)),
  ...binlogViolations(settings),
  ...passwordViolations(settings),
  ...countViolations(settings, platform),
  ...shardViolations(settings, platform),
  ...httpsViolations(settings, platform, PORT_SPAN),
  ...gatewayViolations(settings, platform, PORT_SPAN),
  ...readerViolations(settings, platform),
  ...siteViolations(settings),
  ...apiViolations(settings, platform),
  ...monitoringViolations(settings.monitoring, platform),
  ...virtualIpViolations(settings.edge.virtualIp, platform),
];
