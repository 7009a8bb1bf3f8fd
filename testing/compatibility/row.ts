import type { RowDataPacket } from 'mysql2/promise';
import type { Launch } from '../../drills/gateway/child.ts';
import type { Account } from '../../drills/gateway/database.ts';
import type { Toolchain } from '../../drills/gateway/toolchains.ts';
import type { Stage } from '../../drills/scenario.ts';

export const FAULTS = ['kill', 'switchover', 'reload', 'password change'] as const;
export type FaultKind = (typeof FAULTS)[number];

export type Context = Pick<Stage, 'note' | 'signal'>;

/** An empty database for one client under test, behind the gateway or on a stock server. */
export interface Database extends Context {
  /** A new account that has never logged in. */
  readonly account: Account;
  /** The output of `holdfast database url` for the client's driver. */
  readonly url: string;
  /** Runs a statement as root on the primary, without the gateway. */
  readonly asRoot: (sql: string) => Promise<RowDataPacket[]>;
}

/**
 * Runs `holdfast ARGS` on the stack that the client is tested against.
 * @returns the command's standard output, trimmed
 */
export type Holdfast = (...args: readonly string[]) => Promise<string>;

export interface Totals {
  /** Acknowledged writes. */
  readonly writes: number;
  readonly lost: number;
  /** Duplicated writes, including rows that were never committed. */
  readonly duplicated: number;
}

/** A client that keeps working while faults are injected. Disposing it ends its processes. */
export interface Workload extends AsyncDisposable {
  /** The error messages so far. New errors are attributed to the latest fault. */
  readonly errors: readonly string[];
  /** Called before each fault. @returns false if the client is not tested with this fault */
  readonly prepare?: (fault: FaultKind) => Promise<boolean>;
  /** A fault is injected only when all workloads that define this function return true. */
  readonly hasOpenTransaction?: () => boolean;
  /** Called after each fault. Resolves when the client has made progress since the call. */
  readonly settle: () => Promise<void>;
  /** Stops the client, and compares what it has seen with the primary. */
  readonly finish: () => Promise<Totals>;
}

/** An installed framework or tool. */
export interface Client {
  /** The versions of the client and its driver, as reported by the installed programs. */
  readonly version: string;
  /** How to start a framework's application, which follows the protocol of `application.ts`. */
  readonly launch?: Launch;
  /**
   * Runs before the faults, once on holdfast and once on a stock server.
   * @returns text that must be equal for both runs
   */
  readonly compare?: (database: Database) => Promise<string>;
  /** Starts the workload that runs during the faults. Called only for holdfast. */
  readonly start?: (database: Database, holdfast: Holdfast) => Promise<Workload>;
}

/** A client under test. Each one is a row in the table of the compatibility page. */
export interface Row {
  /** The client's name on the command line, and the name of its database and account: `[a-z_]+`. */
  readonly id: string;
  readonly title: string;
  /** The argument of `holdfast database url --for`. If omitted, the plain URL is used. */
  readonly driver?: string;
  /** The argument of `holdfast database create --also`. */
  readonly also?: string;
  /** Any setup that a user needs besides the printed URL, in Markdown. */
  readonly needs?: string;
  /** The required toolchains. The title of each includes installation instructions. */
  readonly toolchains: readonly Toolchain[];
  /** Environment variables for `holdfast start`. Clients with equal settings share a stack. */
  readonly settings?: Readonly<Record<string, string>>;
  /**
   * Creates the account with which the tested client logs in, instead of the account from `holdfast
   * database create`. The new account's grants are copied to the stock MySQL server that serves as
   * the reference.
   */
  readonly account?: (owner: Account, holdfast: Holdfast) => Promise<Account>;
  readonly install: (context: Context) => Promise<Client>;
}
