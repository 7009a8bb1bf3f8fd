import type { Socket } from 'node:net';
import type { ConnectionOptions } from 'mysql2/promise';

/** Where an application connects. */
export interface Address {
  readonly host: string;
  readonly port: number;
  /** Whether the address leads to the new primary after a failover. */
  readonly followsFailovers: boolean;
}

/** The login that holdfast stores for a database. */
export interface Credentials {
  readonly database: string;
  readonly user: string;
  readonly password: string;
}

/** Holds at most one login for each database. Callers hold the lock of primary.ts to write. */
export interface CredentialStore {
  readonly read: (database: string) => Promise<Credentials | undefined>;
  /** Atomic, and changes nothing if the same values are stored. */
  readonly write: (credentials: Credentials, address: Address) => Promise<void>;
}

/** The member that a platform reports as the primary. */
export interface PrimaryAccess {
  /** The address for applications. */
  readonly address: Address;
  /** An account that may create databases and accounts. */
  readonly login: ConnectionOptions;
  readonly connect: (signal: AbortSignal) => Socket;
}

/** What the management of databases needs from a platform. */
export interface DatabaseHome {
  /** @returns undefined while no primary can be reached */
  readonly primary: () => Promise<PrimaryAccess | undefined>;
  readonly store: CredentialStore;
}

/** A connection URL. User and database names must have passed common/database-names.ts. */
export function urlOf(
  { host, port }: Address,
  user: string,
  password: string | null,
  database: string | null,
): string {
  const login = password === null ? user : `${user}:${encodeURIComponent(password)}`;
  const server = `${host.includes(':') ? `[${host}]` : host}:${port}`;
  return `mysql://${login}@${server}/${encodeURIComponent(database ?? '')}`;
}
