import { IS_STANDBY } from '../../common/mysql-client/topology/status.ts';
import type { MemberAddress } from '../../common/mysql/members.ts';
import { serverIdBase, sitePassword } from '../../common/mysql/sites.ts';
import { controlOf, type Context } from '../act/context.ts';
import type { Access } from '../mysql/poller.ts';
import type { OpenSession } from '../mysql/session.ts';
import { connectToPeer } from '../site/peer.ts';

const STATEMENT_MS = 5000;

/** Stands for the member that the other site's gateway selects. */
export const STANDBY: MemberAddress = { name: 'the standby', host: '', port: 0, adminPort: 0 };

/**
 * Extends the access to this site's members by {@link STANDBY}.
 * @param reached called with the name of the member on which each such session was opened
 */
export function withStandby(
  context: Context,
  access: Access,
  reached: (member: string) => void,
): Access {
  const { sites, members } = context.platform;
  const open: OpenSession = async (options) => {
    if (options.member !== STANDBY) return access.open(options);
    const peer = sites?.read()?.peer;
    if (sites === undefined || peer === undefined) throw new Error('it has been removed');
    const password = sitePassword(controlOf(context, members[0]?.name ?? '').replicationPassword);
    const session = await connectToPeer(
      { open: (own) => access.open({ ...own, multipleStatements: true }), password, ca: sites.ca },
      peer,
    );
    try {
      // The handshake has the gateway's connection ID, which the member does not know.
      const [row = {}] = await session.query(
        `SELECT CONNECTION_ID() AS id, @@global.server_id AS server, ${IS_STANDBY} AS isStandby`,
        STATEMENT_MS,
      );
      const member = members[Number(row['server']) - serverIdBase(peer.id) - 1];
      if (member === undefined || Number(row['isStandby']) !== 1)
        throw new Error('no standby member responds at its address');
      reached(member.name);
      return Object.assign(session, { gatewayId: session.id, id: Number(row['id']) });
    } catch (error) {
      session.end();
      throw error;
    }
  };
  return { ...access, open };
}
