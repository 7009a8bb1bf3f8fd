import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { MemberDirectory } from '../../common/servers/mysql/files.ts';
import { initFile } from '../../common/servers/mysql/init-file.ts';
import { hasLowerCaseNames, LOWER_CASE_ARGUMENT } from '../../common/servers/mysql/name-case.ts';
import { renderOptions } from '../../common/servers/mysql/options.ts';
import { volumeMiBOf } from '../../common/servers/mysql/reserve.ts';
import { restoredPart } from '../../common/servers/mysql/restored.ts';
import { readerSettings } from '../../common/servers/mysql/settings.ts';
import { defaultZoneStatements } from '../../common/servers/mysql/time-zones/default-time-zone.ts';
import type { ReaderConfig } from './config.ts';

/**
 * The account with which a reader manages its mysqld, over the socket. It is not replicated, so it
 * works however far the reader lags behind a password rotation.
 */
export const AGENT_USER = 'holdfast_reader_agent';

/** Above the server IDs of members, and below those of the gateway and the backups. */
const FIRST_SERVER_ID = 1001;

const agentAccount = (password: string): string => `DROP USER IF EXISTS ${AGENT_USER}@localhost;
CREATE USER ${AGENT_USER}@localhost IDENTIFIED BY '${password}' PASSWORD EXPIRE NEVER;
GRANT REPLICATION CLIENT, REPLICATION_SLAVE_ADMIN, RELOAD, SYSTEM_VARIABLES_ADMIN, CONNECTION_ADMIN,
  SYSTEM_USER ON *.* TO ${AGENT_USER}@localhost;`;

/**
 * Writes the files for one start of a reader's mysqld.
 * @returns its command-line arguments
 */
export async function prepareFiles(
  directory: MemberDirectory,
  { name, host, port, certificate, key, settings }: ReaderConfig,
  password: string,
): Promise<readonly string[]> {
  const { config, volumeMiB = volumeMiBOf(directory.root) } = settings;
  const options = renderOptions(config);
  const restored = (what: 'options' | 'zone'): Promise<string> =>
    restoredPart(directory, what, config);
  const tmp = join(directory.root, 'tmp');
  // Deleting what a killed mysqld has left also frees a full volume.
  for (const left of [tmp, directory.socket, `${directory.socket}.lock`])
    rmSync(left, { recursive: true, force: true });
  mkdirSync(tmp);
  const defaultZone = defaultZoneStatements(config) || (await restored('zone'));
  writeFileSync(
    directory.accounts,
    initFile({ accounts: agentAccount(password), defaultZone, isReader: true }),
  );
  writeFileSync(
    directory.settings,
    `# Overwritten at each start. Set options with mysql.config in holdfast.yaml.
[mysqld]
bind_address = ${host}
port = ${port}
socket = ../mysqld.sock
init_file = ../accounts.sql
pid_file = mysqld.pid
${process.getuid?.() === 0 ? 'user = root\n' : ''}server_id = ${FIRST_SERVER_ID + Number(name.split('-').at(-1))}
relay_log_space_limit = ${Math.ceil(volumeMiB / 4)}M
loose_innodb_numa_interleave = OFF
${readerSettings({ ...settings, volumeMiB, tls: { certificate, key } })}${await restored('options')}${options}
# The applier must accept DDL for which a session on the primary turned strict mode off.
innodb_strict_mode = OFF
`,
  );
  const names = hasLowerCaseNames(directory.data) ? [LOWER_CASE_ARGUMENT] : [];
  return [
    `--defaults-file=${directory.settings}`,
    `--datadir=${directory.data}`,
    `--tmpdir=${tmp}`,
    ...names,
  ];
}
