import { OPERATOR_API } from '../../common/deployment/operator-api.ts';

/*
 * The command-line syntax that release 0.1.0 documented for send-command.ts, the script that sends
 * requests to the operator. This compatibility code runs in the operator's pod, and the container
 * image has no CLI, so the code cannot be in cli/compat/.
 */

export const USAGE = `Usage: node operator/kubernetes/send-command.ts COMMAND, in the pod of the active operator
  status                         print the operator's status as JSON
  switchover [MEMBER]            make another member the primary
  pause, resume                  suspend or resume automatic failover and repair
  failover [--accept-loss PLAN]  show what a forced failover would lose; with PLAN, perform it
`;

/**
 * Translates a command line of release 0.1.0 into a request to the operator.
 * @returns the API path and the JSON body, or undefined if the arguments are invalid
 */
export function requestFor(
  args: readonly string[],
): readonly [path: string, body?: string] | undefined {
  const [command, ...rest] = args.flatMap(
    (arg) => /^(--accept-loss)=(.*)$/.exec(arg)?.slice(1) ?? arg,
  );
  const [first, second] = rest;
  if (command === 'switchover' && rest.length <= 1 && first?.startsWith('-') !== true) {
    return [OPERATOR_API.switchover, JSON.stringify({ to: first })];
  }
  if (command === 'failover' && first === '--accept-loss' && rest.length === 2) {
    return [OPERATOR_API.failover, JSON.stringify({ plan: second })];
  }
  if (rest.length > 0) return undefined;
  if (command === 'status') return ['/status'];
  const isPlain = command === 'pause' || command === 'resume' || command === 'failover';
  return isPlain ? [OPERATOR_API[command]] : undefined;
}

/** Formats a JSON response as 0.1.0 printed it. */
export function formatResponse(json: string): string {
  const response = JSON.parse(json) as { readonly text?: string; readonly plan?: string };
  const text = response.text ?? JSON.stringify(response, undefined, 2);
  return response.plan === undefined ? text : `${text}\nPLAN ${response.plan}`;
}
