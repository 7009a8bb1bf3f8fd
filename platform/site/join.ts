import { endpointsText, type Endpoint } from '../../common/mysql/members.ts';
import { sitePassword, type Peer } from '../../common/mysql/sites.ts';
import { USERS } from '../../common/names.ts';
import { sessionsWith } from '../../operator/mysql/session.ts';
import type { PeerStatus } from '../../operator/site/observation.ts';
import { connectToPeer, readPeer } from '../../operator/site/peer.ts';
import { STREAMS_STATEMENT } from '../../operator/site/statements.ts';
import { refusal, type Invitation, type SharedSecrets, type SiteAdapter } from './invitation.ts';

const QUERY_MS = 5000;

async function readSource(
  { passwords, ca }: SharedSecrets,
  peer: Peer,
): Promise<PeerStatus & { readonly streams: number }> {
  const password = sitePassword(passwords[USERS.replication] ?? '');
  try {
    const session = await connectToPeer({ open: sessionsWith(undefined), password, ca }, peer);
    using _ = { [Symbol.dispose]: session.end };
    const [row] = await session.query(STREAMS_STATEMENT, QUERY_MS);
    return { ...(await readPeer(session, peer, [])), streams: Number(row?.['streams']) };
  } catch (error) {
    const remedy = 'Check that it runs, name its address with --source, and use its latest file.';
    throw refusal(`Cannot reach the source: ${(error as Error).message}. ${remedy}`);
  }
}

/**
 * Prepares an empty place, so that the installation that starts in it copies and follows the source.
 * @param source the source's gateway, if its address here is not the one in the invitation
 * @throws Problem
 */
export async function join(
  adapter: SiteAdapter,
  invitation: Invitation,
  { host, port }: Endpoint = invitation.source,
): Promise<void> {
  const { platform, standby, secrets } = invitation;
  if (platform !== adapter.platform)
    throw refusal(`Both sites must be on one platform, and the file is for --target ${platform}.`);
  await adapter.checkPlace(standby);
  const peer = { id: invitation.source.id, host, port };
  const { isActive, version, streams } = await readSource(secrets, peer);
  if (!isActive) throw refusal(`The source at ${endpointsText([peer])} is itself a standby.`);
  if (streams > 0) throw refusal('The source already has a standby, and cannot have two.');
  await adapter.prepare({ id: standby.id, peer }, secrets, version);
}
