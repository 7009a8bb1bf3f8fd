import type { TlsPeer } from '../../common/mysql-client/connections/encryption.ts';
import type { Endpoint } from '../../common/mysql/members.ts';
import { literal } from '../../common/sql/quote.ts';
import { RunError } from '../../common/system/run.ts';
import { failure, Refusal } from './errors.ts';

/** The platform adapter through which an import reaches the cluster. */
export interface Cluster {
  /**
   * @returns the current primary, or undefined while there is none
   * @throws NotRunningError if holdfast is not running
   */
  readonly primary: () => Promise<ImportMember | undefined>;
  readonly close: () => void;
}

export interface MemberEndpoint extends Endpoint {
  /** If set, the connection requires TLS. */
  readonly tls?: TlsPeer | undefined;
}

export interface ImportMember {
  readonly name: string;
  /** Returns the address at which this machine can reach the member's client port. */
  readonly endpoint: () => Promise<MemberEndpoint>;
  /**
   * Runs a script with the `mysql` client and {@link CLIENT_OPTIONS}, as root over the socket.
   * @returns its standard output
   */
  readonly asRoot: (script: string, signal: AbortSignal) => Promise<string>;
}

export const CLIENT_OPTIONS = [
  '--batch',
  '--raw',
  '--skip-column-names',
  '--skip-reconnect',
  '--default-character-set=utf8mb4',
];

const CLIENT_ERROR = /ERROR (\d+) \(\w+\)(?: at line \d+)?: (.*?)(?: command terminated .*)?$/m;

/**
 * Runs holdfast's own statements as root.
 * @returns the rows, each of which must be one JSON value
 */
export type Root = <Row>(...statements: readonly string[]) => Promise<readonly Row[]>;

/**
 * Runs statements as root on a member. They are sent hex-encoded, so that the mysql client cannot
 * interpret any part of a name from the dump as a command.
 */
export const rootOn =
  (member: ImportMember, signal: AbortSignal): Root =>
  async <Row>(...statements: readonly string[]) => {
    const script = [
      'SET ROLE ALL; SET foreign_key_checks = 0, lock_wait_timeout = 60;',
      ...statements.map((sql) => `SET @sql = ${literal(sql)}; PREPARE s FROM @sql; EXECUTE s;`),
    ].join('\n');
    try {
      const lines = (await member.asRoot(script, signal)).split('\n');
      return lines.filter((line) => line !== '').map((line) => JSON.parse(line) as Row);
    } catch (cause) {
      const output =
        cause instanceof RunError && cause.output !== '' ? cause.output : (cause as Error).message;
      if (/\(Forbidden\)|Unauthorized/.test(output)) throw new Refusal(output, { cause });
      const [, errno, message = output] = CLIENT_ERROR.exec(output) ?? [];
      throw failure(errno === undefined ? undefined : Number(errno), message, cause);
    }
  };
