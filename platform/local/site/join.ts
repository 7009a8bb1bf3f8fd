import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { Problem } from '../../../common/errors/problem.ts';
import { endpointsText, type Endpoint } from '../../../common/mysql/members.ts';
import { seriesOf } from '../../../common/mysql/series.ts';
import { sitePassword, type Peer, type Site } from '../../../common/mysql/sites.ts';
import { USERS } from '../../../common/names.ts';
import { CACHE_DIR } from '../../../common/paths.ts';
import { writeJson } from '../../../common/system/write-json.ts';
import { sessionsWith } from '../../../operator/mysql/session.ts';
import type { PeerStatus } from '../../../operator/site/observation.ts';
import { connectToPeer, readPeer } from '../../../operator/site/peer.ts';
import { gatewayAddress } from '../gateway.ts';
import { generatedFiles } from '../gateway/tls.ts';
import { findMysql } from '../programs/programs.ts';
import type { LocalConfig } from '../stack/config.ts';
import { checkPath, describe, LOST_AND_FOUND } from '../stack/data-directory.ts';
import { pathsIn } from '../stack/layout.ts';
import type { Invitation } from './invitation.ts';
import { checkSiteSettings } from './record.ts';

const refusal = (text: string): Problem =>
  new Problem(`${text} Nothing was changed.`, { code: 'OPERATION_REFUSED' });

async function readSource({ secrets, ca }: Invitation, peer: Peer): Promise<PeerStatus> {
  const password = sitePassword(secrets[USERS.replication] ?? '');
  try {
    const session = await connectToPeer({ open: sessionsWith(undefined), password, ca }, peer);
    return await readPeer(session, peer, []).finally(session.end);
  } catch (error) {
    const remedy = 'Check that it runs, and that the file is from its latest holdfast site invite.';
    throw refusal(`Cannot reach the source: ${(error as Error).message}. ${remedy}`);
  }
}

/**
 * Prepares an empty data directory, so that its first start copies and follows the source.
 * @param source the source's gateway, if its address here is not the one in the invitation
 * @throws Problem before anything is changed, unless the disk fails
 */
export async function join(
  dataDir: string,
  { settings }: LocalConfig,
  invitation: Invitation,
  source: Endpoint = invitation.source,
): Promise<void> {
  if (existsSync(dataDir) && readdirSync(dataDir).some((name) => name !== LOST_AND_FOUND))
    throw refusal(`${dataDir} is not empty. Choose a new directory for the standby with --data.`);
  checkPath(dataDir);
  checkSiteSettings(settings);
  const { port } = gatewayAddress(settings) ?? {};
  if (port !== invitation.standby.port)
    throw refusal(
      `The source expects its standby on port ${invitation.standby.port}, but these settings give the gateway port ${port}. Set local.basePort or gateway.port.`,
    );
  const peer = { id: invitation.source.id, host: source.host, port: source.port };
  const { isActive, version } = await readSource(invitation, peer);
  if (!isActive) throw refusal(`The source at ${endpointsText([peer])} is itself a standby.`);
  const { mysqld } = await findMysql({
    cacheDir: CACHE_DIR,
    report: () => {},
    dataVersion: version,
  });
  if (seriesOf(mysqld.version) !== seriesOf(version))
    throw refusal(
      `The source runs MySQL ${version}, and this machine ${mysqld.version}. Put MySQL ${seriesOf(version)} on PATH.`,
    );

  const paths = pathsIn(dataDir);
  const files = generatedFiles(dataDir);
  mkdirSync(dataDir, { recursive: true, mode: 0o700 });
  // Until the directory is described, the other files keep `holdfast start` from using it.
  writeJson(paths.site, { id: invitation.standby.id, peer } satisfies Site);
  writeJson(paths.secrets, invitation.secrets);
  mkdirSync(dirname(files.ca), { mode: 0o700 });
  writeFileSync(files.ca, invitation.ca, { flush: true });
  writeFileSync(files.server, invitation.certificate, { mode: 0o600, flush: true });
  describe(dataDir);
}
