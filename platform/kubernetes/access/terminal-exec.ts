import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import type { V1Status } from '@kubernetes/client-node';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import { library } from '../../../common/kubernetes-client/kubeconfig.ts';
import {
  configFor,
  failure,
  keepAlive,
  type Container,
  type WebSocket,
} from '../../../common/kubernetes-client/streams.ts';

/** The client library sends without backpressure, so a large dump would fill the memory. */
const UNSENT_BYTES = 1 << 20;
const DRAIN_POLL_MS = 10;

/** The first protocol that can signal the end of the input. Kubernetes has it since 1.30. */
const ENDS_INPUT = 'v5.channel.k8s.io';

type Socket = WebSocket & { readonly bufferedAmount: number; readonly protocol: string };

async function sendInput(input: PassThrough, socket: Socket, signal: AbortSignal): Promise<void> {
  const canEnd = socket.protocol === ENDS_INPUT;
  for await (const chunk of process.stdin) {
    if (!canEnd && !process.stdin.isTTY)
      throw new Error('piped input needs Kubernetes 1.30. Pass the statements with -e');
    input.write(chunk);
    while (socket.bufferedAmount > UNSENT_BYTES) await sleep(DRAIN_POLL_MS, undefined, { signal });
  }
  if (canEnd) input.end();
}

/** @throws Error if the command did not run */
function exitCodeOf({ status, details, message }: V1Status): number {
  if (status === 'Success') return 0;
  const exit = details?.causes?.find(({ reason }) => reason === 'ExitCode');
  if (exit === undefined) throw new Error(message);
  return Number(exit.message);
}

/**
 * Does what `kubectl exec` does, without a timeout.
 * @returns the command's exit code
 * @throws ApiError if the command cannot start, or the connection closes before it ends
 */
export async function execOnTerminal(
  { api, namespace }: Kube,
  { pod, container }: Container,
  argv: readonly string[],
  { stdin, tty }: { readonly stdin: boolean; readonly tty: boolean },
): Promise<number> {
  const over = new AbortController();
  const input = stdin ? new PassThrough() : null;
  const ended = Promise.withResolvers<V1Status>();
  let socket: Socket | undefined;
  try {
    socket = (await new (library().Exec)(configFor(api, over.signal)).exec(
      namespace,
      pod,
      container,
      [...argv],
      process.stdout,
      tty ? null : process.stderr,
      input,
      tty,
      ended.resolve,
    )) as Socket;
    keepAlive(socket);
    if (tty) process.stdin.setRawMode(true);
    if (input !== null) sendInput(input, socket, over.signal).catch(ended.reject);
    const closed = once(socket, 'close').then(() => {
      throw new Error('the connection closed before the command ended');
    });
    return exitCodeOf(await Promise.race([ended.promise, closed]));
  } catch (error) {
    throw failure('exec', `${namespace}/${pod}`, error);
  } finally {
    socket?.terminate();
    over.abort();
    if (tty) process.stdin.setRawMode(false);
    if (stdin) process.stdin.destroy();
  }
}
