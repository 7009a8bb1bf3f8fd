import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { untilTick } from '../../../../common/async/wait.ts';
import { readerSettingsOf } from '../../../../common/config/reader-api.ts';
import { gatewayPort } from '../../../../common/config/sections/gateway.ts';
import { accountKey } from '../../../../common/mysql/database-names.ts';
import { membersText } from '../../../../common/mysql/members.ts';
import { LOOPBACK, READER_USER, USERS } from '../../../../common/names.ts';
import { MYSQL_PROGRAMS } from '../../../../common/servers/programs/installed.ts';
import { fileStore } from '../../databases/store.ts';
import { gatewayCertificate } from '../../gateway/tls.ts';
import type { ProcessSpec } from '../../supervisor/spec.ts';
import { mysqlOf } from '../../upgrade/record.ts';
import { readSecrets } from '../data-directory.ts';
import { membersFrom, pathsIn, portsFrom, type LocalReader } from '../layout.ts';
import type { StackDependencies } from './dependencies.ts';
import { ownSpec, SMALL } from './programs.ts';

const PASSWORD_POLL_MS = 1000;

export function readerSpec(parts: StackDependencies, reader: LocalReader): ProcessSpec {
  const { dataDir, config } = parts;
  const { name, host, port, statusPort } = reader;
  const directory = pathsIn(dataDir).process(name);
  const passwords = join(directory, 'passwords');
  const { certificate, key } = gatewayCertificate(dataDir, config.settings);
  const env = {
    NAME: name,
    HOST: host,
    STATUS_PORT: String(statusPort),
    READER_PORT: String(port),
    READER_SHARED_PORT: String(portsFrom(config.basePort).readers),
    READER_DIRECTORY: directory,
    READER_SETTINGS: JSON.stringify(readerSettingsOf(config.settings)),
    READER_CERTIFICATE: certificate,
    READER_KEY: key,
    MYSQL_MEMBERS: membersText(membersFrom(config.basePort)),
    PASSWORDS: passwords,
    GATEWAY_HOST: LOOPBACK,
    GATEWAY_PORT: String(gatewayPort(config.settings, 'port')),
    [MYSQL_PROGRAMS]: JSON.stringify(mysqlOf(parts)),
  };
  const spec = ownSpec(dataDir, {
    name,
    kind: 'reader',
    port: statusPort,
    file: 'data/reader/main.ts',
    env,
    nodeOptions: SMALL,
    stopTimeoutMs: 15_000,
    patience: { silentMs: 10_000, busyMs: 60_000, everyMs: 2000 },
  });
  return {
    ...spec,
    launch: async (signal) => {
      await writePasswords(dataDir, passwords);
      return spec.launch(signal);
    },
    // A password rotation does not restart the reader, which would end its reports.
    housekeeping: async (signal) => {
      for (; !signal.aborted; await untilTick(PASSWORD_POLL_MS, signal))
        await writePasswords(dataDir, passwords).catch(() => undefined);
    },
  };
}

/** The readers' own password is empty until their account has been created. */
async function writePasswords(dataDir: string, directory: string): Promise<void> {
  const own = await fileStore(dataDir).read(accountKey(READER_USER));
  const { replication } = readSecrets(pathsIn(dataDir).secrets).mysql;
  const all = { [USERS.replication]: replication, [READER_USER]: own?.password ?? '' };
  for (const [user, password] of Object.entries(all)) {
    const file = join(directory, user);
    if (existsSync(file) && readFileSync(file, 'utf8') === password) continue;
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    writeFileSync(`${file}.new`, password, { mode: 0o600 });
    renameSync(`${file}.new`, file);
  }
}
