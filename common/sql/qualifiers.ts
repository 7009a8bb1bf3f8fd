import { DEFAULT_DIALECT, Tokenizer } from './tokenizer.ts';

/**
 * Returns the qualifiers in a statement, such as `shop` in `shop.orders`. It also searches string
 * literals, because a routine can execute them with PREPARE.
 */
export function qualifiersIn(sql: string, mode = ''): ReadonlySet<string> {
  const tokens = new Tokenizer(Buffer.from(sql), {
    ...DEFAULT_DIALECT,
    hasEscapes: !mode.includes('NO_BACKSLASH_ESCAPES'),
    hasAnsiQuotes: mode.includes('ANSI_QUOTES'),
  });
  const names = new Set<string>();
  for (let previous = ''; tokens.next() !== 'end';) {
    const text = tokens.content('utf8');
    if (text.startsWith('.')) names.add(previous);
    for (const [, name = ''] of text.matchAll(/([\w$-]+)`?\./g)) names.add(name);
    previous = text;
  }
  return names;
}
