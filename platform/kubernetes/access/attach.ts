import { isatty } from 'node:tty';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import type { Container } from '../../../common/kubernetes-client/streams.ts';
import { attached } from '../../../common/system/run.ts';
import { execOnTerminal } from './terminal-exec.ts';

let withKubectl = true;

/** Makes commands use the API server directly, because the container image has no kubectl. */
export function dispenseWithKubectl(): void {
  withKubectl = false;
}

export const hasKubectl = (): boolean => withKubectl;

/**
 * Runs a command in a container, with its output on this terminal. kubectl is preferred, because it
 * also works with a Role or a proxy that allows no WebSockets.
 * @returns the exit code
 */
export function attach(
  kube: Kube,
  where: Container,
  argv: readonly string[],
  { stdin = false } = {},
): Promise<number> {
  // Not `isTTY`, which is undefined for a pipe: the API server reads an empty `tty` as true.
  const tty = stdin && isatty(0);
  if (!withKubectl) return execOnTerminal(kube, where, argv, { stdin, tty });
  const flags = [...(stdin ? ['-i'] : []), ...(tty ? ['-t'] : [])];
  const exec = ['-n', kube.namespace, 'exec', ...flags, where.pod, '-c', where.container];
  return attached(['kubectl', ...exec, '--', ...argv]);
}
