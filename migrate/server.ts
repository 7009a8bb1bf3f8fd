import { X509Certificate } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import type { ConnectionOptions, SslOptions } from 'mysql2/promise';
import { Refused } from './errors.ts';

/*
 * The *source* is the outside server, and the *cluster* is holdfast. Changes flow from the *origin*
 * to the *destination*: from the source to the cluster at first, and in reverse on the way back.
 */

export interface Access {
  readonly login: ConnectionOptions;
  readonly isTlsOptional?: boolean;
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

/** The source's credentials. They are stored only with the installation's secrets. */
export interface SourceLogin {
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly password: string;
  /** CA certificates (PEM) that verify the source. */
  readonly ca?: string;
}

export const clusterServer = (access: Server['access']): Server => ({ kind: 'cluster', access });

/**
 * Skips host name verification for MySQL's auto-generated CA. Its certificate names no host, but
 * the CA is unique to that server, so the signature identifies it. Any other CA may sign for
 * several servers, so the host name must match.
 */
function tlsOptions(ca: string): SslOptions {
  if (ca === '') return { rejectUnauthorized: false };
  const [only = '', ...others] = ca.match(/-----BEGIN [^]*?-----END .*/g) ?? [];
  try {
    const { subject } = new X509Certificate(only);
    const isGenerated = /^CN=MySQL_Server_.*_Auto_Generated_CA_Certificate$/.test(subject);
    return { ca, verifyIdentity: !isGenerated || others.length > 0 };
  } catch (cause) {
    throw new Refused('Cannot read the CA certificate of the source. Provide it in PEM format.', {
      cause,
    });
  }
}

/**
 * Describes how to connect to the source. Without a CA certificate, TLS is used if offered but is
 * not verified, like `--ssl-mode=PREFERRED`.
 */
export function sourceServer({ host, port, user, password, ca = '' }: SourceLogin): Server {
  const access: Access = {
    login: { host, port, user, password, ssl: tlsOptions(ca) },
    isTlsOptional: ca === '',
    // Set `_host`, because mysql2 does not pass an IP address to TLS, which would then verify the
    // name localhost.
    connect: (signal) => Object.assign(connect({ host, port, signal }), { _host: host }),
  };
  return { kind: 'source', access: () => Promise.resolve(access) };
}
