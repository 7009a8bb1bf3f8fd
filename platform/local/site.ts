import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Sources } from '../../common/config/load.ts';
import type { Settings } from '../../common/config/schema.ts';
import { whyNoSite } from '../../common/config/sections/site.ts';
import { seriesOf } from '../../common/mysql/series.ts';
import { CACHE_DIR } from '../../common/paths.ts';
import { SECRET_KEYS } from '../../common/security/secrets.ts';
import { writeJson } from '../../common/system/write-json.ts';
import { refusal, type SiteAdapter } from '../site/invitation.ts';
import { requireStatus } from './commands/running.ts';
import { fileStore, storedLogins } from './databases/store.ts';
import { gatewayAddress } from './gateway.ts';
import { generatedFiles } from './gateway/tls.ts';
import { findMysql } from './programs/programs.ts';
import { localConfig } from './stack/config.ts';
import { checkPath, describe, LOST_AND_FOUND, storedSecrets } from './stack/data-directory.ts';
import { pathsIn } from './stack/layout.ts';

async function readSource(dataDir: string): ReturnType<SiteAdapter['readSource']> {
  const { gateway, shards } = await requireStatus(dataDir);
  if (shards !== undefined) throw refusal('A sharded installation cannot have a standby site.');
  if (gateway?.caFile === undefined)
    throw refusal('A standby site needs a gateway with the generated certificate.');
  const stored = storedSecrets(pathsIn(dataDir).secrets);
  const files = generatedFiles(dataDir);
  const secrets = {
    passwords: Object.fromEntries(SECRET_KEYS.map((key) => [key, stored[key] ?? ''])),
    ca: readFileSync(files.ca, 'utf8'),
    key: readFileSync(files.server, 'utf8'),
    logins: [...storedLogins(dataDir)],
  };
  return { gateway, secrets };
}

function checkPlace(dataDir: string, settings: Settings, port: number): void {
  if (existsSync(dataDir) && readdirSync(dataDir).some((name) => name !== LOST_AND_FOUND))
    throw refusal(`${dataDir} is not empty. Choose a new directory for the standby with --data.`);
  checkPath(dataDir);
  const why = whyNoSite(settings);
  if (why !== undefined) throw refusal(`Cannot create the standby: ${why}.`);
  const own = gatewayAddress(settings)?.port;
  if (own !== port)
    throw refusal(
      `The source expects its standby on port ${port}, but these settings give the gateway port ${own}. Set local.basePort or gateway.port.`,
    );
}

/** @param sources the settings with which a standby will start */
export const localSite = (dataDir: string, sources: Sources): SiteAdapter => ({
  platform: 'local',
  readSource: () => readSource(dataDir),
  checkPlace: async ({ port }) => checkPlace(dataDir, localConfig(sources).settings, port),
  async prepare(site, { passwords, ca, key, logins }, version) {
    const { mysqld } = await findMysql({ cacheDir: CACHE_DIR, report() {}, dataVersion: version });
    if (seriesOf(mysqld.version) !== seriesOf(version))
      throw refusal(
        `The source runs MySQL ${version}, and this machine ${mysqld.version}. Put MySQL ${seriesOf(version)} on PATH.`,
      );
    const [paths, files] = [pathsIn(dataDir), generatedFiles(dataDir)];
    mkdirSync(dirname(files.ca), { recursive: true, mode: 0o700 });
    // Until the directory is described, these files keep `holdfast start` from using it.
    writeJson(paths.site, site);
    writeJson(paths.secrets, passwords);
    writeFileSync(files.ca, ca, { flush: true });
    writeFileSync(files.server, key, { mode: 0o600, flush: true });
    for (const login of logins) await fileStore(dataDir).write(login, NO_ADDRESS);
    describe(dataDir);
  },
});

/** The file of logins stores no address. */
const NO_ADDRESS = { host: '', port: 0, followsFailovers: true };
