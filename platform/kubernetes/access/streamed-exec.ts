import { addAbortSignal, PassThrough } from 'node:stream';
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

/**
 * Runs a command in a container without kubectl, and yields its standard output as fast as the
 * caller reads it. Its standard error goes to that of this process.
 * @returns why the command failed; undefined if it succeeded
 * @throws ApiError if the command cannot start
 */
export async function* streamedExec(
  { api, namespace }: Kube,
  { pod, container }: Container,
  argv: readonly string[],
  { input, signal }: { readonly input: string; readonly signal: AbortSignal },
): AsyncGenerator<Buffer, string | undefined> {
  const [stdin, stdout] = [new PassThrough(), new PassThrough()];
  stdin.write(input);
  // Before Kubernetes 1.30, a WebSocket cannot signal the end of the input.
  const command = ['sh', '-c', `head -c ${Buffer.byteLength(input)} | "$@"`, 'sh', ...argv];
  let reason: string | undefined = 'the connection closed before the command ended';
  const onStatus = ({ status, message }: V1Status): void => {
    reason = status === 'Success' ? undefined : (message ?? 'see the error above');
  };
  const socket = (await new (library().Exec)(configFor(api, signal))
    .exec(namespace, pod, container, command, stdout, process.stderr, stdin, false, onStatus)
    .catch((error: unknown) => {
      signal.throwIfAborted();
      throw failure('exec', `${namespace}/${pod}`, error);
    })) as WebSocket;
  try {
    keepAlive(socket);
    socket.on('message', () => {
      if (stdout.writableNeedDrain) socket.pause();
    });
    stdout.on('drain', () => socket.resume());
    socket.once('close', () => stdout.end());
    yield* addAbortSignal(signal, stdout);
    return reason;
  } catch (error) {
    signal.throwIfAborted();
    throw error;
  } finally {
    socket.terminate();
  }
}
