import {
  integer,
  oneOf,
  port,
  readConfig,
  text,
  type Config,
  type Variables,
} from '../common/config/environment.ts';
import { FIRST_SITE, type Site } from '../common/mysql/sites.ts';
import { MAX_GATEWAYS } from '../common/names.ts';

/*
 * The per-shard settings (members, password and CA) are not defined here, but in
 * `common/config/shard-access.ts`.
 */

const SHARED = {
  logLevel: {
    variable: 'LOG_LEVEL',
    parse: oneOf(['trace', 'debug', 'info', 'warn', 'error', 'fatal', 'silent']),
    meaning: 'log level',
    fallback: 'info',
  },
} as const;

const SETTINGS = {
  index: {
    variable: 'GATEWAY_INDEX',
    parse: integer({ min: 0, max: MAX_GATEWAYS - 1 }),
    meaning: 'number of this gateway, which no other running gateway may have',
  },
  site: {
    variable: 'SITE',
    parse: (record: string) => (JSON.parse(record) as Site).id,
    meaning: 'the record of the two sites, as JSON',
    fallback: FIRST_SITE,
  },
  caFile: {
    variable: 'GATEWAY_CA_FILE',
    parse: text,
    meaning: "path of the CA certificate of the other site's gateway, unless that is MYSQL_CA",
    fallback: '',
  },
  host: { variable: 'HOST', parse: text, meaning: 'listen address', fallback: '127.0.0.1' },
  port: { variable: 'GATEWAY_PORT', parse: port, meaning: 'port for reads and writes' },
  readPort: { variable: 'GATEWAY_READ_PORT', parse: port, meaning: 'port for reads from replicas' },
  sharesPorts: {
    variable: 'GATEWAY_SHARES_PORTS',
    parse: oneOf(['yes', 'no']),
    meaning: 'whether other gateways listen on the same address and ports',
    fallback: 'no',
  },
  metricsPort: { variable: 'METRICS_PORT', parse: port, meaning: 'port of /metrics and /healthz' },
  holdSeconds: {
    variable: 'GATEWAY_HOLD_SECONDS',
    parse: integer({ min: 1, max: 3600 }),
    meaning: 'how long a session waits for a primary',
    fallback: 45,
  },
  drainSeconds: {
    variable: 'GATEWAY_DRAIN_SECONDS',
    parse: integer({ min: 1, max: 7200 }),
    meaning: 'how long open transactions may continue after the grace period',
    fallback: 10,
  },
  graceSeconds: {
    variable: 'GATEWAY_GRACE_SECONDS',
    parse: integer({ min: 0, max: 86_400 }),
    meaning: 'how long open connections are served after SIGTERM',
    fallback: 0,
  },
  staleReadSeconds: {
    variable: 'GATEWAY_STALE_READ_SECONDS',
    parse: integer({ min: 0, max: 86_400 }),
    meaning: 'how stale the read port may be while there is no primary',
    fallback: 300,
  },
  flowControlSeconds: {
    variable: 'GATEWAY_FLOW_CONTROL_SECONDS',
    parse: integer({ min: 0, max: 3600 }),
    meaning: 'target time for a replica to take over; 0 turns flow control off',
    fallback: 2,
  },
  warmingPercent: {
    variable: 'GATEWAY_WARMING_PERCENT',
    parse: integer({ min: 0, max: 100 }),
    meaning: 'percentage of reads that are repeated on cold replicas; 0 turns warming off',
    fallback: 20,
  },
  tags: {
    variable: 'GATEWAY_GTID_TAGS',
    parse: oneOf(['yes', 'no']),
    meaning: 'whether sessions commit with tagged GTIDs',
    fallback: 'yes',
  },
  certificate: {
    variable: 'GATEWAY_CERTIFICATE',
    parse: text,
    meaning: 'path of the PEM certificate for clients',
    fallback: '',
  },
  key: { variable: 'GATEWAY_KEY', parse: text, meaning: 'path of its private key', fallback: '' },
  ...SHARED,
} as const;

export type GatewayConfig = Config<typeof SETTINGS>;

/**
 * Reads the gateway's settings from environment variables.
 * @throws ConfigError that names every invalid setting
 */
export const gatewayConfig = (env: Variables): GatewayConfig => readConfig(SETTINGS, env);

const INSTALLER_SETTINGS = {
  ...SHARED,
  installer: {
    variable: 'PROCEDURES_BY',
    parse: oneOf(['self', 'operator']),
    meaning: "operator: the operator's pods install the procedures, so this process only ends",
    fallback: 'self',
  },
} as const;

/**
 * Reads the settings of the gateway's installer from environment variables.
 * @throws ConfigError that names every invalid setting
 */
export const installerConfig = (env: Variables): Config<typeof INSTALLER_SETTINGS> =>
  readConfig(INSTALLER_SETTINGS, env);
