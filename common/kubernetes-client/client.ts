import type { V1ResourceAttributes, V1SelfSubjectAccessReview } from '@kubernetes/client-node';
import { Api, hasStatus, type Call } from './api.ts';
import { defaultKubeConfig } from './kubeconfig.ts';
import {
  pathsOf,
  type List,
  type Objects,
  type Paths,
  type Resource,
  type Stored,
} from './resources.ts';
import { exec, type Container, type ExecOptions } from './streams.ts';

const TIMEOUT_MS = 30_000;

export interface RequestOptions {
  readonly signal?: AbortSignal | undefined;
  /** Default: 30 seconds. */
  readonly timeoutMs?: number;
  /** Query parameters, such as `labelSelector`, `dryRun` or `fieldManager`. */
  readonly query?: Readonly<Record<string, string>>;
}

/**
 * A typed Kubernetes API client for one namespace, usable from a pod or from the CLI. Every method
 * throws ApiError if its request fails. The client need not be closed, because idle connections do
 * not keep the process alive.
 */
export class Kube {
  readonly namespace: string;
  readonly paths: Paths;
  #api: Api | undefined;

  /** @param api defaults to a client for {@link defaultKubeConfig}, loaded at the first request */
  constructor(namespace: string, api?: Api) {
    this.namespace = namespace;
    this.paths = pathsOf(namespace);
    this.#api = api;
  }

  get api(): Api {
    this.#api ??= new Api(defaultKubeConfig());
    return this.#api;
  }

  /** Returns a client for another namespace that shares this client's connections. */
  in(namespace: string): Kube {
    return new Kube(namespace, this.api);
  }

  get<R extends Resource>(
    resource: R,
    name: string,
    options?: RequestOptions,
  ): Promise<Stored<Objects[R]>> {
    return this.call({ verb: 'get', path: this.paths[resource](name) }, options);
  }

  /** @returns undefined when the object does not exist */
  find<R extends Resource>(
    resource: R,
    name: string,
    options?: RequestOptions,
  ): Promise<Stored<Objects[R]> | undefined> {
    return this.get(resource, name, options).catch(ignoreMissing);
  }

  async list<R extends Resource>(
    resource: R,
    labelSelector = '',
    options?: RequestOptions,
  ): Promise<readonly Stored<Objects[R]>[]> {
    const query = { labelSelector, ...options?.query };
    const call = { verb: 'get', path: this.paths[resource]() } as const;
    return (await this.call<List<Stored<Objects[R]>>>(call, { ...options, query })).items;
  }

  /** Fails with 409 when the object exists. */
  create<R extends Resource>(
    resource: R,
    body: Objects[R],
    options?: RequestOptions,
  ): Promise<Stored<Objects[R]>> {
    return this.call({ verb: 'create', path: this.paths[resource](), body }, options);
  }

  /** @param name may end with a subresource, as in `web/scale` */
  patch<R extends Resource>(
    resource: R,
    name: string,
    body: object,
    options?: RequestOptions & Pick<Call, 'patchType'>,
  ): Promise<Stored<Objects[R]>> {
    const path = this.paths[resource](name);
    return this.call({ verb: 'patch', path, body, patchType: options?.patchType }, options);
  }

  /**
   * Requests the deletion without waiting for it to finish. A missing object is not an error.
   * @param options if `uid` is set, the request fails with 409 when the object has been replaced
   */
  async delete(
    resource: Resource,
    name: string,
    options?: RequestOptions & { readonly uid?: string; readonly gracePeriodSeconds?: number },
  ): Promise<void> {
    const path = this.paths[resource](name);
    const body = {
      preconditions: { uid: options?.uid },
      gracePeriodSeconds: options?.gracePeriodSeconds,
    };
    await this.call({ verb: 'delete', path, body }, options).catch(ignoreMissing);
  }

  /** The last lines of a container's log. */
  async log(
    { pod, container }: Container,
    lines: number,
    options?: RequestOptions,
  ): Promise<string> {
    const query = { container, tailLines: String(lines), ...options?.query };
    const path = `${this.paths.pods(pod)}/log`;
    return await this.api.text(withOptions({ verb: 'get', path }, { ...options, query }));
  }

  /**
   * Runs a command in a container.
   * @param command program and arguments, or a script for sh
   * @returns its standard output
   */
  async exec(
    where: Container,
    command: string | readonly string[],
    options?: Partial<ExecOptions>,
  ): Promise<string> {
    const argv = typeof command === 'string' ? ['sh', '-c', command, 'sh'] : command;
    return await exec(this, where, argv, { timeoutMs: TIMEOUT_MS, ...options });
  }

  /**
   * Whether RBAC allows a request. The check creates an access review, which the API server does
   * not store.
   */
  async may(resourceAttributes: V1ResourceAttributes): Promise<boolean> {
    const path = '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews';
    const body = { spec: { resourceAttributes } };
    const { status } = await this.call<V1SelfSubjectAccessReview>({ verb: 'create', path, body });
    return status?.allowed === true;
  }

  /** Sends a request that has no dedicated method. */
  async call<T>(call: Call, options?: RequestOptions): Promise<T> {
    return await this.api.call<T>(withOptions(call, options));
  }
}

function withOptions(call: Call, { signal, timeoutMs, query }: RequestOptions = {}): Call {
  const path = query ? `${call.path}?${new URLSearchParams(query).toString()}` : call.path;
  return { ...call, path, signal, deadlineMs: timeoutMs ?? TIMEOUT_MS };
}

export function ignoreMissing(error: unknown): undefined {
  if (!hasStatus(error, 404)) throw error;
}
