import { isIPv6 } from 'node:net';
import { UsageError } from '../../common/terminal/command.ts';
import { passwordInArguments } from './password.ts';

export interface Source {
  readonly user: string;
  readonly host: string;
  readonly port: number;
  readonly databases: readonly string[];
}

const SCHEME = /^(?:jdbc:)?([\w+]+):\/\//i;
/** Splits USER@SERVER/PATH. The user pattern is greedy, because a user name can contain `@`. */
const PARTS = /^(?<user>.+)@(?<server>[^/]+)(?:\/(?<path>[^/]*)\/?)?$/;
const SERVER = /^(?:\[(?<ipv6>.+)\]|(?<name>[\w.-]+))(?::(?<port>\d+))?$/;

/** Builds the error for an invalid source. It omits the input, which may contain a password. */
const invalid = (reason: string): UsageError =>
  new UsageError(
    `Invalid source: ${reason}. Write it as mysql://USER@HOST:PORT/DATABASE or USER@HOST:PORT. ` +
      'For the other commands, see holdfast migrate --help.',
  );

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw invalid('a percent sign must be written as %25');
  }
}

function parseServer(text: string): Pick<Source, 'host' | 'port'> {
  // Accept IPv6 without brackets, unless the last group looks like a port, such as 3306.
  if (isIPv6(text) && !/[^:]:\d{4}$/.test(text)) return { host: text, port: 3306 };
  const { ipv6 = '', name, port = '3306' } = SERVER.exec(text)?.groups ?? {};
  if (name === undefined && !isIPv6(ipv6))
    throw invalid('expected one host and port, with an IPv6 address in brackets, as in [::1]:3306');
  if (Number(port) < 1 || Number(port) > 65_535) throw invalid('the port must be from 1 to 65535');
  return { host: name?.toLowerCase() ?? ipv6, port: Number(port) };
}

/**
 * Parses one HOST:PORT of `--replicas`.
 * @throws UsageError if it is invalid
 */
export function parseReplica(text: string): Pick<Source, 'host' | 'port'> {
  try {
    return parseServer(text);
  } catch (cause) {
    throw new UsageError(
      "Write --replicas as HOST:PORT,HOST:PORT, with numeric ports. They use the source's login.",
      {
        cause,
      },
    );
  }
}

export const splitNames = (list: string): string[] =>
  list
    .split(',')
    .map((name) => name.trim())
    .filter((name) => name !== '');

/**
 * Parses the source argument, a MySQL URL or USER@HOST:PORT.
 * @throws UsageError if it is invalid or contains a password
 */
export function parseSource(typed: string): Source {
  const text = typed.trim().replace(/^(["'])([^"']*)\1$/, '$2');
  const rest = text.replace(SCHEME, '');
  if (/:.*@|\b(?:password|pwd)=/is.test(rest)) throw passwordInArguments();
  if (!/^mysql2?(?:\+\w+)?$/i.test(SCHEME.exec(text)?.[1] ?? 'mysql'))
    throw invalid('the scheme is not mysql');
  if (rest.includes('?')) throw invalid('parameters are not supported (for TLS, use --ca-file)');
  const { user, server = '', path = '' } = PARTS.exec(rest)?.groups ?? {};
  if (user === undefined) throw invalid('expected a user and a host');
  return { user: decoded(user), ...parseServer(server), databases: splitNames(path).map(decoded) };
}
