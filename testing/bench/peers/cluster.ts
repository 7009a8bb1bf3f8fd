import type { SqlSession } from '../../../drills/harness/sql.ts';

/** The proxy or server that clients connect to. */
export interface Endpoint {
  readonly port: number;
  /** The proxy's processes; none for a direct connection. */
  readonly pids: readonly number[];
}

export interface PeerMember {
  readonly port: number;
  readonly pid: number;
  readonly syncProxyPid?: number | undefined;
  /** Opens an administrator session, which the caller must close. */
  readonly root: () => Promise<SqlSession>;
}

/** A cluster's current processes. */
export interface Topology {
  readonly primary: PeerMember;
  readonly replicas: readonly PeerMember[];
  /** The endpoint that applications connect to. */
  readonly endpoint: Endpoint;
  /** The PIDs of all of the cluster's processes except its proxy. */
  readonly pids: readonly number[];
}

/** A MySQL installation that has the application's account and database. */
export interface Cluster {
  readonly password: string;
  /** Waits until all members are healthy, including any member that was killed. */
  readonly healthy: () => Promise<Topology>;
  /** Suspends the cluster's background processes until the next call of `healthy`. */
  readonly suspend?: () => Promise<void>;
}

export const directTo = ({ primary }: Topology): Endpoint => ({ port: primary.port, pids: [] });
