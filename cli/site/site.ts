import type { Sources } from '../../common/config/load.ts';
import { OPERATOR_API } from '../../common/deployment/operator-api.ts';
import type { Endpoint } from '../../common/mysql/members.ts';
import { EXIT, print, type Where } from '../../common/terminal/command.ts';
import { readInvitation } from '../../platform/local/site/invitation.ts';
import { invite as writeInvitation } from '../../platform/local/site/invite.ts';
import { join as prepareStandby } from '../../platform/local/site/join.ts';
import { localConfig } from '../../platform/local/stack/config.ts';
import { afterConfirmation, sendToOperator } from '../operations/operate.ts';

const COMMAND_MS = 60_000;

/** `holdfast site invite` */
export async function invite(
  { data, out }: Where & { readonly out: string },
  address: Endpoint,
): Promise<number> {
  await writeInvitation(data, address, out);
  print(`Wrote ${out}. It has all passwords of this site, so keep it private, and use it once.`);
  print('Create the standby with: npx holdfast site join FILE --data DIR');
  return EXIT.ok;
}

/** `holdfast site join` */
export async function join(
  { data, settings, set, source }: Where & Sources & { readonly source?: Endpoint },
  file: string,
): Promise<number> {
  await prepareStandby(data, localConfig({ settings, set }), readInvitation(file), source);
  print(`${data} is now a standby site. Delete ${file}.`);
  print('To copy the data, run npx holdfast start with the same --data and settings.');
  return EXIT.ok;
}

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
