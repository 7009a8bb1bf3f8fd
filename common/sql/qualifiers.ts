import { DEFAULT_DIALECT, Tokenizer } from './tokenizer.ts';

/** The names before a dot, also in strings, which a routine can prepare. */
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
