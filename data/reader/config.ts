import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  integer,
  MYSQL_CA_SETTING,
  port,
  readConfig,
  text,
  textSetting,
  type Config,
  type Variables,
} from '../../common/config/environment.ts';
import type { ReaderSettings } from '../../common/config/reader-api.ts';
import { MEMBERS_SETTING } from '../../common/mysql/members.ts';

const SETTINGS = {
  name: textSetting('NAME', 'name of this reader, which ends in its number'),
  host: textSetting('HOST', 'listen address'),
  statusPort: { variable: 'STATUS_PORT', parse: port, meaning: 'port of the status and metrics' },
  port: { variable: 'READER_PORT', parse: port, meaning: 'port of mysqld' },
  sharedPort: {
    variable: 'READER_SHARED_PORT',
    parse: integer({ min: 0, max: 65_535 }),
    meaning: 'port on 127.0.0.1 that all readers of this machine share; 0 for none',
    fallback: 0,
  },
  directory: textSetting('READER_DIRECTORY', 'directory for the data'),
  settings: {
    variable: 'READER_SETTINGS',
    parse: (json: string) => JSON.parse(json) as ReaderSettings,
    meaning: 'the MySQL settings, as JSON',
  },
  certificate: textSetting('READER_CERTIFICATE', 'path of the PEM certificate for clients'),
  key: textSetting('READER_KEY', 'path of its private key'),
  members: MEMBERS_SETTING,
  ca: MYSQL_CA_SETTING,
  passwords: textSetting(
    'PASSWORDS',
    'directory with a file for the current password of each account',
  ),
  gatewayHost: textSetting('GATEWAY_HOST', 'host of the gateway'),
  gatewayPort: { variable: 'GATEWAY_PORT', parse: port, meaning: 'its port' },
  gatewayCa: textSetting(
    'GATEWAY_CA',
    "the gateway's CA certificate (PEM); empty disables TLS",
    '',
  ),
  verifiesName: {
    variable: 'GATEWAY_VERIFY_NAME',
    parse: (value: string) => text(value) === 'yes',
    meaning: "yes if the gateway's certificate has GATEWAY_HOST",
    fallback: false,
  },
} as const;

export type ReaderConfig = Config<typeof SETTINGS>;

/** @throws ConfigError that names every invalid setting */
export const readerConfig = (env: Variables): ReaderConfig => readConfig(SETTINGS, env);

/** Reads an account's current password, which a rotation changes. */
export const passwordOf = ({ passwords }: ReaderConfig, user: string): string =>
  readFileSync(join(passwords, user), 'utf8');
