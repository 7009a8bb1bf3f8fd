import { parseEnv } from 'node:util';

/** The content of a `.env` file. */
export interface Dotenv {
  readonly variables: Readonly<Record<string, string>>;
  /**
   * Each warning starts with a line number. Values are never included, as they may be passwords.
   */
  readonly warnings: readonly string[];
}

/** A line, or an assignment whose quoted value spans lines. */
const ENTRY = /[^\n=#]*=[ \t]*(["'`])[^]*?\1.*\n?|.+\n?|\n/g;
const ASSIGNMENT = /^\s*(?:export\s+)?([\w.-]+)\s*=\s*([^]*?)\s*$/;

/**
 * Parses `.env` with Node's rules, one entry at a time. Given the whole file, Node silently skips a
 * malformed line, and sometimes the following line too.
 */
export function parseDotenv(text: string): Dotenv {
  const variables = new Map<string, string>();
  const warnings: string[] = [];
  let line = 1;
  for (const [entry] of text.matchAll(ENTRY)) {
    const warn = (what: string): void => void warnings.push(`line ${line}: ${what}`);
    const [, name, written = ''] = ASSIGNMENT.exec(entry) ?? [];
    if (name !== undefined) {
      if (variables.has(name)) warn(`${name} is set again; this value is used.`);
      if (/^[^\s"'`#][^\s#]*#/.test(written))
        warn(`the value of ${name} ends at "#"; quote it to keep the rest.`);
      if (/^(["'`])(?!.*\1)/s.test(written)) warn(`the value of ${name} has no closing quote.`);
      variables.set(name, parseEnv(`VALUE=${written}`)['VALUE'] ?? '');
    } else if (!/^\s*(?:#|$)/.test(entry)) {
      warn('ignored: expected NAME=VALUE.');
    }
    line += entry.split('\n').length - 1;
  }
  return { variables: Object.fromEntries(variables), warnings };
}
