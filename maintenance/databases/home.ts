import type { Socket } from 'node:net';
import type { ConnectionOptions } from 'mysql2/promise';
import { ownerOf, type Role } from '../../common/mysql/database-names.ts';

/** Where an application connects. */
export interface Address {
  readonly host: string;
  readonly port: number;
  /** Whether the address leads to the new primary after a failover. */
  readonly followsFailovers: boolean;
}

/** The login that holdfast stores for a database, or for an account with a role. */
export interface Credentials {
  /** Under which it is stored. Absent: the name of the database. */
  readonly key?: string;
  /** That of its URL. Empty for an administrator. */
  readonly database: string;
  readonly user: string;
  readonly password: string;
}

/** Under which key a login is stored. */
export const keyOf = ({ key, database }: Pick<Credentials, 'key' | 'database'>): string =>
  key ?? database;

/** Such as `database shop` or `account reports`. */
export const subjectOf = (key: string): string => ownerOf(key).join(' ');

/** An account to create. The names must have passed common/mysql/database-names.ts. */
export interface Wanted extends Omit<Credentials, 'password'> {
  /** Absent: it owns `database`, which is created with it. */
  readonly role?: Role;
  /** The databases of a role, or the further ones of an owner. Undefined leaves them as they are. */
  readonly access?: readonly string[] | undefined;
  /** A declared account replaces the login that is stored for its database. */
  readonly isDeclared: boolean;
  /** Undefined leaves the account's requirement as it is. */
  readonly requireTls?: boolean | undefined;
}

/** Holds at most one login for each key. Callers hold the lock of primary.ts to write. */
export interface CredentialStore {
  readonly read: (key: string) => Promise<Credentials | undefined>;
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

/** The part of an installation that has the applications' databases of one shard. */
export interface Databases {
  /** @returns undefined while no primary can be reached */
  readonly primary: () => Promise<PrimaryAccess | undefined>;
  readonly store: CredentialStore;
}

/** `HOST:PORT`, as in a URL. */
export const serverOf = ({ host, port }: Address): string =>
  `${host.includes(':') ? `[${host}]` : host}:${port}`;

/** A connection URL. User and database names must have passed common/mysql/database-names.ts. */
export function urlOf(
  address: Address,
  user: string,
  password: string | null,
  database: string | null,
): string {
  const login = password === null ? user : `${user}:${encodeURIComponent(password)}`;
  return `mysql://${login}@${serverOf(address)}/${encodeURIComponent(database ?? '')}`;
}
