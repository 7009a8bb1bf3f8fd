import { setTimeout as sleep } from 'node:timers/promises';
import { OPERATOR_API, type OperatorCommand } from '../../common/deployment/operator-api.ts';
import { Problem } from '../../common/errors/problem.ts';
import { COMPARISON_REFUSAL, LONG_WRITER_REFUSAL } from '../../common/mysql/switchover.ts';
import type { Installation } from './installation.ts';
import type { Context } from './operation.ts';
import type { Request } from './record.ts';

/** Timeout for the switchover request. It is longer than the operator's own timeout. */
const SWITCHOVER_MS = 45_000;
/** The maximum number of attempts per operation. Each failed attempt may have paused writes. */
const ATTEMPTS = 10;
const RETRY_MS = 3000;

export interface SwitchoverCheckpoint {
  readonly failedSwitchovers?: number;
}

/**
 * Builds the operator command for a switchover.
 * @param to the member to promote; by default, the operator chooses
 * @param force interrupts long writers instead of waiting for them
 */
export const switchoverCommand = (to?: string, force = false): OperatorCommand => ({
  path: OPERATOR_API.switchover,
  body: { ...(to !== undefined && { to }), ...(force && { force: 'yes' }) },
  timeoutMs: SWITCHOVER_MS,
});

/**
 * Runs a switchover as a step of a maintenance operation.
 * @returns the operator's summary
 * @throws Problem on failure. The error is retryable for up to ATTEMPTS attempts, because the cause
 * may only be a busy member that responded slowly. A refusal for a long writer or a comparison
 * pauses no write, and does not count.
 */
export async function switchOver(
  installation: Pick<Installation, 'sendToOperator'>,
  { checkpoint, save, signal }: Context<Request, SwitchoverCheckpoint>,
  to?: string,
): Promise<string> {
  try {
    return (await installation.sendToOperator(switchoverCommand(to))).text;
  } catch (cause) {
    const { message } = cause as Error;
    const isWaiting = [LONG_WRITER_REFUSAL, COMPARISON_REFUSAL].some((text) =>
      message.includes(text),
    );
    const failedSwitchovers = (checkpoint.failedSwitchovers ?? 0) + (isWaiting ? 0 : 1);
    await save({ failedSwitchovers });
    await sleep(RETRY_MS, undefined, { signal });
    const code = failedSwitchovers < ATTEMPTS ? 'UNAVAILABLE' : 'OPERATION_REFUSED';
    throw new Problem(message, { code, cause });
  }
}
