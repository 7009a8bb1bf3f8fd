import { BUILT_IN_CLIENT } from '../../common/security/api-token.ts';

/** A parsed token file. */
export interface TokenFile {
  /** Client names by token. */
  readonly clients: ReadonlyMap<string, string>;
  /**
   * One message for each ignored line. The messages never quote the file, since any word may be a
   * secret token.
   */
  readonly problems: readonly string[];
}

const LINE = /^([\w.@-]{1,64})(?:\s*:|\s*=(?=.)|\s)(.*)$/;

/** A bearer token in the syntax of RFC 6750, 16 to 512 characters long. */
const TOKEN = /^(?=.{16,512}$)[\w.~+/-]+=*$/;

/**
 * Parses one line of the token file.
 * @returns the client's name and tokens, or the reason why the line is invalid
 */
function parseLine(line: string): { name: string; tokens: readonly string[] } | string {
  const [, name, rest = ''] = LINE.exec(line) ?? [];
  if (name === undefined)
    return 'expected a client name (up to 64 letters, digits and _.@-), a colon, and its tokens';
  if (name === BUILT_IN_CLIENT) return `the client name ${BUILT_IN_CLIENT} is reserved`;
  const tokens = rest.split(/[\s,"']+/).filter(Boolean);
  return tokens.every((token) => TOKEN.test(token))
    ? { name, tokens }
    : 'a token must be 16 to 512 letters, digits and -._~+/; generate one with openssl rand -hex 32';
}

/** Parses lines of `NAME: TOKEN [TOKEN…]`. An invalid line grants nothing, and affects no other. */
export function parseTokenFile(text: string): TokenFile {
  const clients = new Map<string, string>();
  const shared = new Set<string>();
  const problems: string[] = [];
  for (const [index, written] of text.split('\n').entries()) {
    const line = written.replace(/#.*/, '').trim();
    if (line === '') continue;
    const parsed = parseLine(line);
    if (typeof parsed === 'string') {
      problems.push(`line ${index + 1}: ${parsed}`);
      continue;
    }
    for (const token of parsed.tokens) {
      if ((clients.get(token) ?? parsed.name) !== parsed.name) {
        shared.add(token);
        problems.push(`line ${index + 1}: another client has the same token; give each its own`);
      }
      clients.set(token, parsed.name);
    }
  }
  for (const token of shared) clients.delete(token);
  return { clients, problems };
}
