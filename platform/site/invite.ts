import { closeSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { OPERATOR_API } from '../../common/deployment/operator-api.ts';
import { endpointsText, isSameEndpoint, type Endpoint } from '../../common/mysql/members.ts';
import type { RunningStack } from '../running-stack.ts';
import { refusal, type Invitation, type SiteAdapter } from './invitation.ts';

const INVITE_MS = 60_000;

/**
 * Records a standby site on a running installation, and writes the private file that creates it.
 * @throws Problem, in which case no file is left
 */
export async function invite(
  { platform, readSource }: SiteAdapter,
  stack: RunningStack,
  address: Endpoint,
  path: string,
): Promise<void> {
  const { gateway, secrets } = await readSource();
  if (isSameEndpoint(gateway, address))
    throw refusal(`${endpointsText([address])} is this site's own gateway. Name the standby's.`);
  const file = create(path);
  try {
    const body = { address: endpointsText([address]) };
    const request = { path: OPERATOR_API.inviteSite, body, timeoutMs: INVITE_MS };
    const { id, standbyId } = await stack.sendToOperator(request);
    const invitation: Invitation = {
      format: 'holdfast-site-1',
      platform,
      source: { id: String(id), host: gateway.host, port: gateway.port },
      standby: { id: String(standbyId), ...address },
      secrets,
    };
    writeFileSync(file, `${JSON.stringify(invitation, undefined, 2)}\n`);
  } catch (error) {
    rmSync(path);
    throw error;
  } finally {
    closeSync(file);
  }
}

function create(path: string): number {
  try {
    return openSync(path, 'wx', 0o600);
  } catch (error) {
    throw refusal(
      `Cannot create ${path} (${(error as Error).message}). Choose another with --out.`,
    );
  }
}
