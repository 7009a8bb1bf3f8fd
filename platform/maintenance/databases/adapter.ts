import type { Socket } from 'node:net';
import type { ConnectionOptions } from 'mysql2/promise';
import { ownerOf, type Role } from '../../../common/mysql/database-names.ts';

/** The address that applications connect to. */
export interface Address {
  readonly host: string;
  readonly port: number;
  /** Whether the address leads to the new primary after a failover. */
  readonly followsFailovers: boolean;
}

/** The login that holdfast stores for a database, or for another account. */
export interface Credentials {
  /** The login's key in the credential store. Default: the database name. */
  readonly key?: string;
  /** The database in the connection URL. Empty for an administrator account. */
  readonly database: string;
  readonly user: string;
  readonly password: string;
}

/** Returns a login's key in the credential store. */
export const keyOf = ({ key, database }: Pick<Credentials, 'key' | 'database'>): string =>
  key ?? database;

/** Describes a store key for messages, for example as `database shop` or `account reports`. */
export const subjectOf = (key: string): string => ownerOf(key).join(' ');

/** An account to create. Names must have been validated by common/mysql/database-names.ts. */
export interface Wanted extends Omit<Credentials, 'password'> {
  /**
   * The account's role. An account without a role owns `database`, and is created together with
   * that database.
   */
  readonly role?: Role;
  /**
   * The databases that the account may access, apart from one that it owns. Undefined means no
   * change.
   */
  readonly access?: readonly string[] | undefined;
  /**
   * Whether the account is defined in holdfast's settings. If so, the account's credentials
   * overwrite any credentials that are already stored for the same database.
   */
  readonly isDeclared: boolean;
  /** Whether the account must use TLS. Undefined means no change. */
  readonly requireTls?: boolean | undefined;
  /** The Secret that supplies the password. Ignored by a store without `readSupplied`. */
  readonly passwordSecret?: string;
}

/** Stores at most one login per key. Writers must hold the lock that primary.ts takes. */
export interface CredentialStore {
  readonly read: (key: string) => Promise<Credentials | undefined>;
  /** Writes atomically. Does nothing if the same values are already stored. */
  readonly write: (credentials: Credentials, address: Address) => Promise<void>;
  /** Deletes a login, if it is stored. */
  readonly remove: (key: string) => Promise<void>;
  /**
   * Reads the password from a user's Secret. Only Kubernetes has this.
   * @throws Problem if the Secret has no usable password
   */
  readonly readSupplied?: (secret: string) => Promise<string>;
}

/** Connection details for the member that the platform reports as the primary. */
export interface PrimaryAccess {
  /** The address for applications. */
  readonly address: Address;
  /** An account that may create databases and accounts. */
  readonly login: ConnectionOptions;
  readonly connect: (signal: AbortSignal) => Socket;
}

/** The platform adapter for managing the application databases of one shard. */
export interface Databases {
  /** The readers' endpoint. Undefined if this shard has none. Only the CLI needs it. */
  readonly readers?: () => Promise<Address | undefined>;
  /** @returns undefined while no primary can be reached */
  readonly primary: () => Promise<PrimaryAccess | undefined>;
  readonly store: CredentialStore;
}

/** `HOST:PORT`, as in a URL. */
export const serverOf = ({ host, port }: Address): string =>
  `${host.includes(':') ? `[${host}]` : host}:${port}`;

/** Builds a connection URL. Names must have been validated by common/mysql/database-names.ts. */
export function urlOf(
  address: Address,
  user: string,
  password: string,
  database: string | null,
): string {
  const login = `${user}:${encodeURIComponent(password)}`;
  return `mysql://${login}@${serverOf(address)}/${encodeURIComponent(database ?? '')}`;
}
