import type { AccessSettings } from './access.ts';
import type { TlsSettings } from './tls.ts';

/** The settings of one nginx. */
export interface NginxSettings {
  /** Absolute path of its own directory, for pid, temporary files and cache. */
  readonly directory: string;
  /** For clients; every nginx of the stack listens on it. */
  readonly httpPort: number;
  /** For the probes of this nginx alone. */
  readonly healthPort: number;
  /** The IPv4 address of all its ports. Default: loopback, or every address on Kubernetes. */
  readonly address?: string;
  /** The Koa processes: each a port on loopback, or `ADDRESS:PORT`. */
  readonly webPorts: readonly (number | string)[];
  /** While this file exists, each HTTP/1.1 response closes its connection. */
  readonly drainFile?: string;
  /** The port of the dashboard on this machine: browsers that open `/` are sent there. */
  readonly pagePort?: number;
  /** Longest time that a page is answered from nginx's cache, in seconds; 0: there is no cache. */
  readonly cacheSeconds: number;
  readonly tls?: TlsSettings | undefined;
  /** Default: the API is open, without a rate limit or CORS. */
  readonly access?: AccessSettings;
  /** The user of the worker, when root starts nginx. */
  readonly user?: string;
  /** On Kubernetes: replaces `webPorts`. Needs nginx 1.27.4. */
  readonly cluster?: ClusterEdge;
}

/** What an nginx on Kubernetes needs beside {@link NginxSettings}. */
export interface ClusterEdge {
  /** The name of a ClusterIP, which leads each new connection to one of the Koa processes. */
  readonly webHost: string;
  /** A name with one address for each Koa process. DNS may cache it, so it is only a fallback. */
  readonly webPodsHost: string;
  readonly webPort: number;
  /** A file with settings that are known only in the pod, such as the `resolver`. */
  readonly include: string;
}
