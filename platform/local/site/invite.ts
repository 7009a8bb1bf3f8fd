import { closeSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { OPERATOR_API } from '../../../common/deployment/operator-api.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { endpointsText, isSameEndpoint, type Endpoint } from '../../../common/mysql/members.ts';
import { SECRET_KEYS } from '../../../common/security/secrets.ts';
import { requireStatus, sendToOperator } from '../commands/running.ts';
import { generatedFiles } from '../gateway/tls.ts';
import { storedSecrets } from '../stack/data-directory.ts';
import { pathsIn } from '../stack/layout.ts';
import type { Invitation } from './invitation.ts';

const INVITE_MS = 60_000;

const refusal = (text: string): Problem => new Problem(text, { code: 'OPERATION_REFUSED' });

/**
 * Records a standby site on the running stack, and writes the private file that creates it.
 * @throws Problem, in which case no file is left
 */
export async function invite(dataDir: string, address: Endpoint, path: string): Promise<void> {
  const { gateway, shards } = await requireStatus(dataDir);
  if (shards !== undefined) throw refusal('A sharded installation cannot have a standby site.');
  if (gateway?.caFile === undefined)
    throw refusal('A standby site needs a gateway with the generated certificate.');
  if (isSameEndpoint(gateway, address))
    throw refusal(`${endpointsText([address])} is this site's own gateway. Name the standby's.`);
  const file = create(path);
  try {
    const body = { address: endpointsText([address]) };
    const request = { path: OPERATOR_API.inviteSite, body, timeoutMs: INVITE_MS };
    const { id, standbyId } = await sendToOperator(dataDir, request);
    const secrets = storedSecrets(pathsIn(dataDir).secrets);
    const files = generatedFiles(dataDir);
    const invitation: Invitation = {
      format: 'holdfast-site-1',
      source: { id: String(id), host: gateway.host, port: gateway.port },
      standby: { id: String(standbyId), ...address },
      secrets: Object.fromEntries(SECRET_KEYS.map((key) => [key, secrets[key] ?? ''])),
      ca: readFileSync(files.ca, 'utf8'),
      certificate: readFileSync(files.server, 'utf8'),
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
  } catch (cause) {
    const text = `Cannot create ${path}: ${(cause as Error).message}. Choose another with --out.`;
    throw new Problem(text, { code: 'INVALID_ARGUMENT', cause });
  }
}
