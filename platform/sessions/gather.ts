import {
  OPERATOR_API,
  type OperatorResponse,
  type OperatorCommand,
} from '../../common/deployment/operator-api.ts';
import type { GatewaySessions } from '../../common/deployment/sessions-api.ts';
import type { HttpResponse } from '../../common/system/http.ts';
import type { MemberLocks } from '../../operator/diagnose/locks.ts';
import { combine, type GatewayReport, type MemberReport } from './combine.ts';
import type { Missing, SessionsView } from './view.ts';

/** How long a gateway may take to list its sessions. */
export const GATEWAY_TIMEOUT_MS = 5000;
/** On Kubernetes, a command for the operator starts a process, which is slow on a busy node. */
export const OPERATOR_TIMEOUT_MS = 20_000;

export interface GatewaySource {
  readonly name: string;
  /** Requests the gateway's list of sessions. */
  readonly request: () => Promise<HttpResponse>;
}

/** How a platform reaches the processes that know about sessions. */
export interface Sources {
  readonly gateways: readonly GatewaySource[];
  readonly shards: number;
  readonly sendToOperator: (shard: number, order: OperatorCommand) => Promise<OperatorResponse>;
}

async function readGateway({ name, request }: GatewaySource): Promise<GatewayReport | Missing> {
  const missing = (problem: string): Missing => ({ kind: 'gateway', name, shard: null, problem });
  let response;
  try {
    response = await request();
  } catch (error) {
    const { name: kind, message } = error as Error;
    const isLate = kind === 'AbortError' || kind === 'TimeoutError';
    return missing(
      `did not respond${isLate ? ` within ${GATEWAY_TIMEOUT_MS / 1000} s` : `: ${message}`}`,
    );
  }
  const { status, body } = response;
  if (status === 401) return missing('refused the token; if passwords are being changed, retry');
  if (status !== 200) return missing(`responded with HTTP ${status}; see its log`);
  try {
    return { gateway: name, sessions: [...(JSON.parse(body) as GatewaySessions).sessions] };
  } catch {
    // Omit the parser's message, which quotes the response.
    return missing('sent an incomplete response; retry');
  }
}

async function readShard(
  { sendToOperator }: Sources,
  shard: number,
): Promise<readonly (MemberReport | Missing)[]> {
  try {
    const order = { path: OPERATOR_API.locks, timeoutMs: OPERATOR_TIMEOUT_MS };
    const members = (await sendToOperator(shard, order))['members'] as readonly MemberLocks[];
    return members.map((one) =>
      'activity' in one
        ? { ...one, shard }
        : { kind: 'mysql', name: one.member, shard, problem: `did not respond: ${one.problem}` },
    );
  } catch (error) {
    const [reason = ''] = (error as Error).message.split(/\n|\. /);
    const problem = `did not respond: ${reason}`;
    return [{ kind: 'operator', name: 'operator', shard, problem }];
  }
}

/**
 * Reads all gateways and members at once. Never rejects: the result names those that fail.
 * @param only lists only this shard
 */
export async function gatherSessions(sources: Sources, only?: number): Promise<SessionsView> {
  const at = new Date().toISOString();
  const isWanted = (shard: number): boolean => shard === (only ?? shard);
  const shards = Array.from({ length: sources.shards }, (_, shard) => shard).filter(isWanted);
  const [ofGateways, ofShards] = await Promise.all([
    Promise.all(sources.gateways.map(readGateway)),
    Promise.all(shards.map((shard) => readShard(sources, shard))),
  ]);
  const reports = [...ofGateways, ...ofShards.flat()];
  const gateways = reports.filter((one) => 'gateway' in one);
  const members = reports.filter((one) => 'activity' in one);
  return {
    at,
    shards: sources.shards,
    gateways: gateways.map(({ gateway }) => gateway),
    missing: reports.filter((one) => 'problem' in one),
    sessions: combine(gateways, members).filter(({ shard }) => isWanted(shard)),
  };
}
