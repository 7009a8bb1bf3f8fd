import { Problem } from '../../common/errors/problem.ts';
import type { Where } from '../../common/terminal/command.ts';
import type { OperatorView } from '../../operator/view.ts';
import { NOT_WITH_TWO_SITES } from '../../platform/maintenance/health.ts';
import { platformAt, stackAt } from '../operations/running-stack.ts';

/** @returns null if there is another site, but the operator does not respond */
async function operatorOfPair(where: Where): Promise<OperatorView | null | undefined> {
  if (!(await platformAt(where).hasOtherSite())) return undefined;
  return (await (await stackAt(where)).status()).operator;
}

/** @throws Problem if two sites rule the command out here */
export async function refuseOnStandby(command: string, where: Where): Promise<void> {
  // The other site would keep the old password, and set it again after a switch.
  const needsOneSite = command.endsWith(' rotate');
  const operator = await operatorOfPair(where).catch((error: unknown) => {
    if (needsOneSite) throw error;
    // A standby refuses the other commands' writes anyway, with a less helpful message.
    return undefined;
  });
  if (needsOneSite && (operator === null || operator?.site !== undefined))
    throw new Problem(NOT_WITH_TWO_SITES, { code: 'OPERATION_REFUSED' });
  if (operator?.site?.role === 'standby')
    throw new Problem(`This site is a standby. Run holdfast ${command} on the writable site.`, {
      code: 'NO_PRIMARY',
    });
}
