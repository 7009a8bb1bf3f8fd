import {
  integer,
  oneOf,
  port,
  readConfig,
  text,
  type Config,
} from '../common/config/environment.ts';
import { ADMITTED_VARIABLE } from '../common/deployment/kubernetes.ts';
import { MEMBERS_SETTING, parseEndpoints, type Endpoint } from '../common/mysql/members.ts';
import { SYNC_PROXIES_SETTING } from '../common/mysql/sync-proxy.ts';

const LOG_LEVELS = ['trace', 'debug', 'info', 'warn', 'error', 'fatal', 'silent'] as const;
const PLATFORMS = ['local', 'kubernetes'] as const;

const COMMON = {
  name: {
    variable: 'NAME',
    parse: text,
    meaning: 'name of this operator, in logs and status',
    fallback: 'operator',
  },
  host: {
    variable: 'HOST',
    parse: text,
    meaning: 'listen address of the status and metrics endpoints',
    fallback: '127.0.0.1',
  },
  port: {
    variable: 'OPERATOR_PORT',
    parse: port,
    meaning: 'port of the status and metrics endpoints',
  },
  members: MEMBERS_SETTING,
  syncProxies: SYNC_PROXIES_SETTING,
  shard: {
    variable: 'SHARD',
    parse: integer({ min: 0, max: 999 }),
    meaning: 'number of the shard that this operator manages',
    fallback: 0,
  },
  backups: {
    variable: 'BACKUPS',
    parse: oneOf(['on', 'off'] as const),
    meaning: 'whether a backup process archives the binary logs: on or off',
    fallback: 'off',
  },
  warmUpSeconds: {
    variable: 'WARM_UP_SECONDS',
    parse: integer({ min: 0, max: 86_400 }),
    meaning: 'how long planned changes wait for a restarted replica to reload its buffer pool',
    fallback: 600,
  },
  logLevel: {
    variable: 'LOG_LEVEL',
    parse: oneOf(LOG_LEVELS),
    meaning: `log level: ${LOG_LEVELS.join(', ')}`,
    fallback: 'info',
  },
  platform: {
    variable: 'PLATFORM',
    parse: oneOf(PLATFORMS),
    meaning: `platform: ${PLATFORMS.join(' or ')}`,
    fallback: 'local',
  },
} as const;

const [OPERATOR_PASSWORD, REPLICATION_PASSWORD] = [
  {
    variable: 'MYSQL_OPERATOR_PASSWORD',
    parse: text,
    meaning: 'password of the operator account',
    secret: true,
  },
  {
    variable: 'MYSQL_REPLICATION_PASSWORD',
    parse: text,
    meaning: 'password of the replication account',
    secret: true,
  },
] as const;

const LOCAL = {
  ...COMMON,
  operatorPassword: OPERATOR_PASSWORD,
  replicationPassword: REPLICATION_PASSWORD,
  initializedMark: {
    variable: 'INITIALISED_MARK',
    parse: text,
    meaning: 'path of the marker file that records that the cluster was initialized',
  },
  siteFile: {
    variable: 'SITE_FILE',
    parse: text,
    meaning: 'path of the record of the two sites; without it, there can be no standby site',
    fallback: '',
  },
  gatewayCaFile: {
    variable: 'GATEWAY_CA_FILE',
    parse: text,
    meaning: "path of the CA certificate that verifies both sites' gateways",
    fallback: '',
  },
  historyFile: {
    variable: 'HISTORY_FILE',
    parse: text,
    meaning: 'path of the file in which events are recorded; without it, they are not',
    fallback: '',
  },
  gateways: {
    variable: 'GATEWAY_METRICS',
    parse: parseEndpoints,
    meaning:
      'comma-separated HOST:PORT of the metrics of each gateway, in the order of their names',
    fallback: [] as readonly Endpoint[],
  },
  httpsCertificate: {
    variable: 'HTTPS_CERTIFICATE_FILE',
    parse: text,
    meaning: 'path of the certificate that nginx serves, whose expiry is reported',
    fallback: '',
  },
  outdated: {
    variable: 'OUTDATED_MEMBERS',
    parse: text,
    meaning: 'members that an upgrade of MySQL has not reached, separated by commas',
    fallback: '',
  },
} as const;

const MAKERS = ['operator', 'others'] as const;

/**
 * The operator's settings on Kubernetes. The password variables are optional: the operator reads
 * the passwords from the Secret, and uses the variables only when the API server is unavailable.
 */
const KUBERNETES = {
  ...COMMON,
  operatorPassword: { ...OPERATOR_PASSWORD, fallback: '' },
  replicationPassword: { ...REPLICATION_PASSWORD, fallback: '' },
  ca: {
    variable: 'MYSQL_CA',
    parse: text,
    fallback: '',
    meaning: "CA certificate (PEM) for verifying the members' TLS certificates",
  },
  admitted: {
    variable: ADMITTED_VARIABLE,
    parse: text,
    fallback: '',
    meaning: 'set once an operator has found no pod of an incompatible release',
  },
  site: {
    variable: 'SITE',
    parse: text,
    fallback: '',
    meaning: 'the record of the two sites as JSON, for use while the API server is unavailable',
  },
  certificatesBy: {
    variable: 'CERTIFICATES_BY',
    parse: oneOf(MAKERS),
    fallback: 'operator',
    meaning: `issuer of the members' TLS certificate: ${MAKERS.join(' or ')}`,
  },
  gatewayService: {
    variable: 'GATEWAY_SERVICE',
    parse: text,
    meaning: 'host name of a headless Service of the gateways, if they are in another namespace',
    fallback: '',
  },
  gatewayCount: {
    variable: 'GATEWAY_COUNT',
    parse: integer({ min: 0, max: 1000 }),
    meaning: 'number of the gateways behind GATEWAY_SERVICE',
    fallback: 0,
  },
  podName: { variable: 'POD_NAME', parse: text, meaning: 'name of this pod (metadata.name)' },
  podUid: { variable: 'POD_UID', parse: text, meaning: 'uid of this pod (metadata.uid)' },
  namespace: {
    variable: 'POD_NAMESPACE',
    parse: text,
    meaning: 'namespace of this pod (metadata.namespace)',
  },
} as const;

/** The operator's settings on one machine. */
export type LocalConfig = Omit<Config<typeof LOCAL>, 'platform'> & { readonly platform: 'local' };
/** The operator's settings on Kubernetes. */
export type KubernetesConfig = Omit<Config<typeof KUBERNETES>, 'platform'> & {
  readonly platform: 'kubernetes';
};
/** The operator's settings. */
export type OperatorConfig = LocalConfig | KubernetesConfig;

/**
 * Reads all settings.
 * @throws ConfigError that lists every invalid setting
 */
export function operatorConfig(env: Readonly<Record<string, string | undefined>>): OperatorConfig {
  if (env['PLATFORM'] === 'kubernetes') {
    return { ...readConfig(KUBERNETES, env), platform: 'kubernetes' };
  }
  return { ...readConfig(LOCAL, env), platform: 'local' };
}
