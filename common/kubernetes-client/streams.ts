import { once, type EventEmitter } from 'node:events';
import { connect } from 'node:net';
import { pipeline, PassThrough, type Duplex } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { KubeConfig, V1Status } from '@kubernetes/client-node';
import { LOOPBACK } from '../names.ts';
import { run, type RunError } from '../system/run.ts';
import { ApiError, withTimeout, type Api } from './api.ts';
import { library } from './kubeconfig.ts';

/*
 * Pod exec and port forwarding over WebSockets. The WebSocket handshake needs the RBAC verb `get`.
 * If the user's role has only `create`, this module runs kubectl, which can fall back to SPDY.
 */

const HANDSHAKE_TIMEOUT_MS = 10_000;
/**
 * The interval of WebSocket pings, which keep load balancers from closing the connection of a long,
 * silent command.
 */
const PING_INTERVAL_MS = 5000;

interface Scope {
  readonly api: Api;
  readonly namespace: string;
}

export interface Container {
  readonly pod: string;
  readonly container: string;
}

export interface ExecOptions {
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs: number;
  /** Arguments appended to the command. A script receives them as `$1`, `$2` and so on. */
  readonly args?: readonly string[];
  /** The standard input. Unlike the arguments, it stays out of the API server's audit log. */
  readonly input?: string;
}

/**
 * Runs a command in a container, and returns its standard output.
 * @throws ApiError unless the command exits with 0; the message includes the end of standard error
 */
export async function exec(
  { api, namespace }: Scope,
  { pod, container }: Container,
  command: readonly string[],
  { args = [], input, timeoutMs, ...options }: ExecOptions,
): Promise<string> {
  const signal = withTimeout(timeoutMs, options.signal);
  const stdout = new PassThrough();
  const stderr = new PassThrough();
  const output = text(stdout);
  const errors = text(stderr);
  const stdin = input === undefined ? null : new PassThrough();
  stdin?.write(input);
  // Pipe the input through `head -c` so that the command sees EOF. Before Kubernetes 1.30, a
  // WebSocket cannot signal the end of stdin.
  const prefix =
    input === undefined ? [] : ['sh', '-c', `head -c ${Buffer.byteLength(input)} | "$@"`, 'sh'];
  const ended = Promise.withResolvers<V1Status>();
  try {
    const client = new (library().Exec)(configFor(api, signal));
    const argv = [...prefix, ...command, ...args];
    const socket = (await client.exec(
      namespace,
      pod,
      container,
      argv,
      stdout,
      stderr,
      stdin,
      false,
      ended.resolve,
    )) as WebSocket;
    keepAlive(socket);
    const closed = once(socket, 'close', { signal }).then(() => {
      throw new Error('the connection closed before the command ended');
    });
    const { status, message } = await Promise.race([ended.promise, closed]).finally(() =>
      socket.terminate(),
    );
    if (status === 'Success') return await output;
    throw new Error((await errors).trim().split('\n').slice(-5).join(' ') || message);
  } catch (cause) {
    options.signal?.throwIfAborted();
    const error = signal.aborted ? new Error(`timed out after ${timeoutMs} ms`) : cause;
    const failed = failure('exec', `${namespace}/${pod}`, error);
    if (failed.status !== 403) throw failed;
    const kubectl = ['kubectl', '-n', namespace, 'exec', '-i', pod, '-c', container, '--'];
    return await run([...kubectl, ...command, ...args], { input: input ?? '', signal }).then(
      (result) => result.stdout,
      ({ output, cause = new Error(output.trim()) }: RunError) => {
        options.signal?.throwIfAborted();
        const hasNoKubectl = (cause as NodeJS.ErrnoException).code === 'ENOENT';
        throw hasNoKubectl ? failed : failure('exec', `${namespace}/${pod}`, cause);
      },
    );
  }
}

/**
 * Connects a local stream to a pod's port, until either side closes.
 * @throws ApiError when the API server refuses; RunError when kubectl ends
 */
export async function forward(
  { api, namespace }: Scope,
  pod: string,
  port: number,
  local: Duplex,
): Promise<void> {
  const closed = new AbortController();
  local.once('close', () => closed.abort());
  const client = new (library().PortForward)(configFor(api, closed.signal));
  // The cast is safe: portForward() returns a WebSocket unless it is given a retry count.
  const socket = (await client
    .portForward(namespace, pod, [port], local, null, local)
    .catch((cause: unknown) => {
      const failed = failure('portforward', `${namespace}/${pod}`, cause);
      if (failed.status !== 403) throw failed;
    })) as WebSocket | undefined;
  if (socket === undefined) {
    const kubectl = ['kubectl', '-n', namespace, 'port-forward', `--address=${LOOPBACK}`];
    const onLine = (line: string): void => {
      const opened = /^Forwarding from \S+:(\d+) /.exec(line)?.[1];
      if (opened) pipeline(local, connect(Number(opened), LOOPBACK), local, () => local.destroy());
    };
    await run([...kubectl, `pod/${pod}`, `:${port}`], { signal: closed.signal, onLine });
    return;
  }
  keepAlive(socket);
  socket.on('message', () => {
    if (local.writableNeedDrain) socket.pause();
  });
  local.on('drain', () => socket.resume());
  socket.once('close', () => local.end());
  local.once('close', () => socket.terminate());
}

/** The socket methods used here. The client library does not type its sockets. */
export type WebSocket = EventEmitter &
  Record<'ping' | 'pause' | 'resume' | 'terminate', () => void>;

export function keepAlive(socket: WebSocket): void {
  const timer = setInterval(() => socket.ping(), PING_INTERVAL_MS).unref();
  socket.once('close', () => clearInterval(timer));
}

/**
 * Returns a KubeConfig that adds an abort signal and a handshake timeout to WebSocket requests,
 * because the client library has no options for either.
 */
export function configFor(api: Api, signal: AbortSignal): KubeConfig {
  const config = Object.create(api.config) as KubeConfig;
  config.applyToHTTPSOptions = async (options) => {
    Object.assign(options, await api.credentials(signal), {
      signal,
      handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
    });
  };
  return config;
}

export function failure(subresource: string, pod: string, error: unknown): ApiError {
  // Do not attach the error as a cause, because the error of a failed WebSocket handshake
  // references the credentials, which could then leak.
  const { message } = error as Error;
  const status = Number(/^Unexpected server response: (\d+)/.exec(message)?.[1] ?? 0);
  const remedy = [401, 403].includes(status)
    ? `Check that you may get and create pods/${subresource}`
    : 'Check that the pod is running';
  const reason = status === 0 ? message : `HTTP ${status}. ${remedy}.`;
  return new ApiError(`${subresource} in the pod ${pod} failed: ${reason}`, status);
}
