import type { Sources } from '../../common/config/load.ts';
import { OPERATOR_API } from '../../common/deployment/operator-api.ts';
import { endpointsText, type Endpoint } from '../../common/mysql/members.ts';
import { EXIT, print, type Where } from '../../common/terminal/command.ts';
import { readInvitation } from '../../platform/site/invitation.ts';
import { invite as writeInvitation } from '../../platform/site/invite.ts';
import { join as prepareStandby } from '../../platform/site/join.ts';
import { afterConfirmation, sendToOperator } from '../operations/operate.ts';
import { platformAt, stackAt } from '../operations/running-stack.ts';

const COMMAND_MS = 60_000;

/** `holdfast site invite` */
export async function invite(
  where: Where & { readonly out: string },
  address: Endpoint,
): Promise<number> {
  await writeInvitation(await platformAt(where).site({}), await stackAt(where), address, where.out);
  print(`Wrote ${where.out}. It has all passwords of this site, so keep it private.`);
  print('Create one standby from it with npx holdfast site join.');
  return EXIT.ok;
}

/** `holdfast site join` */
export async function join(
  where: Where & Sources & { readonly source?: Endpoint },
  file: string,
): Promise<number> {
  const { target, data, namespace, settings, set, source } = where;
  await prepareStandby(
    await platformAt(where).site({ settings, set }),
    readInvitation(file),
    source,
  );
  const next =
    target === 'local'
      ? `${data} is now a standby site. Run npx holdfast start with the same --data and settings.`
      : `The namespace ${namespace} is now a standby site. Install holdfast in it, with site.peerPort.`;
  print(`${next}\nDelete ${file}: it must not be used again.`);
  return EXIT.ok;
}

/** `holdfast site address` */
export const address = (where: Where, peer: Endpoint): Promise<number> =>
  sendToOperator(where, {
    path: OPERATOR_API.moveSite,
    body: { address: endpointsText([peer]) },
    timeoutMs: COMMAND_MS,
  });

/** `holdfast site switch` */
export const switchSites = (where: Where): Promise<number> =>
  sendToOperator(where, { path: OPERATOR_API.switchSite, timeoutMs: COMMAND_MS });

/** `holdfast site remove` */
export const remove = (where: Where): Promise<number> =>
  sendToOperator(where, { path: OPERATOR_API.removeSite, timeoutMs: COMMAND_MS });

/** `holdfast site promote --accept-loss` */
export const promote = afterConfirmation(OPERATOR_API.promoteSite);

/** `holdfast site rejoin` */
export const rejoin = afterConfirmation(OPERATOR_API.rejoinSite);
