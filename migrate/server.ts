import { connect, type Socket } from 'node:net';
import type { ConnectionOptions } from 'mysql2/promise';
import { driverOptions, encryptionBy } from '../mysql-client/encryption.ts';

/*
 * The *source* is the outside server, and the *cluster* is holdfast. Changes flow from the *origin*
 * to the *destination*: from the source to the cluster at first, and in reverse on the way back.
 */

export interface Access {
  readonly login: ConnectionOptions;
  readonly connect: (signal: AbortSignal) => Socket;
}

/** One side of a migration. */
export interface Server {
  readonly kind: 'source' | 'cluster';
  /** Called for each connection. @returns undefined while the cluster has no primary */
  readonly access: () => Promise<Access | undefined>;
}

export interface Direction {
  readonly origin: Server;
  readonly destination: Server;
  readonly databases: readonly string[];
}

/** Stored with the installation's secrets, and nowhere else. */
export interface SourceLogin {
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly password: string;
  /** CA certificates (PEM) that verify the source. */
  readonly ca?: string;
}

export const clusterServer = (access: Server['access']): Server => ({ kind: 'cluster', access });

export const sourceServer = ({ host, port, user, password, ca = '' }: SourceLogin): Server => ({
  kind: 'source',
  access: () =>
    Promise.resolve({
      login: { host, user, password, ...driverOptions(encryptionBy(ca)) },
      connect: (signal) => connect({ host, port, signal }),
    }),
});
