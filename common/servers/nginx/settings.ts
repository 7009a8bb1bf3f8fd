import type { AccessSettings } from './access.ts';
import type { TlsSettings } from './tls.ts';

/** The settings of one nginx. */
export interface NginxSettings {
  /** Absolute path of this instance's directory, for its PID file, temporary files and cache. */
  readonly directory: string;
  /** The port for clients, which all nginx instances of the stack share. */
  readonly httpPort: number;
  /** The port for health checks of this instance. */
  readonly healthPort: number;
  /** The IPv4 address to listen on. Default: loopback, or all addresses on Kubernetes. */
  readonly address?: string;
  /** The Koa processes: each a port on loopback, or `ADDRESS:PORT`. */
  readonly webPorts: readonly (number | string)[];
  /** While this file exists, each HTTP/1.1 response closes its connection. */
  readonly drainFile?: string;
  /** Closes the port for clients, and fails the health check. Not used on Kubernetes. */
  readonly isWithdrawn?: boolean;
  /** The port of the dashboard on this machine: browsers that open `/` are sent there. */
  readonly pagePort?: number;
  /** The maximum age of a cached response. 0 disables the cache. */
  readonly cacheSeconds: number;
  readonly tls?: TlsSettings | undefined;
  /** Default: the API is open, without a rate limit or CORS. */
  readonly access?: AccessSettings;
  /** The operating system user that runs the worker processes when root starts nginx. */
  readonly user?: string;
  /**
   * How nginx finds the Koa pods on Kubernetes, instead of through `webPorts`. Needs nginx 1.27.4.
   */
  readonly cluster?: ClusterEdge;
}

/** The additional nginx settings for Kubernetes. */
export interface ClusterEdge {
  /** The DNS name of the ClusterIP Service that balances new connections across the Koa pods. */
  readonly webHost: string;
  /**
   * A DNS name with one address per Koa pod. Its records may be stale, so it is only a fallback.
   */
  readonly webPodsHost: string;
  readonly webPort: number;
  /** A file with settings that are known only in the pod, such as the `resolver`. */
  readonly include: string;
}
