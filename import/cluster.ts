import type { Endpoint } from '../common/mysql/members.ts';
import { RunError } from '../common/system/run.ts';
import type { TlsPeer } from '../mysql-client/encryption.ts';
import { failure, Refusal } from './errors.ts';
import { literal } from './names.ts';

/** What an import needs from a platform. */
export interface Cluster {
  /** @returns undefined while there is none @throws NotRunningError */
  readonly primary: () => Promise<ImportMember | undefined>;
  readonly close: () => void;
}

export interface MemberEndpoint extends Endpoint {
  /** With it, TLS is required. */
  readonly tls?: TlsPeer | undefined;
}

export interface ImportMember {
  readonly name: string;
  /** Where this machine reaches the member's port for clients. */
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

/** Statements are sent in hexadecimal, so the client interprets nothing in a name from the dump. */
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
