import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { DEFAULT_DIALECT, type Dialect, Tokenizer, type TokenKind } from './tokenizer.ts';

const PIECES = [...'\'"`\\$@.#;-+*/01exN \n\0\xff'.split(''), '/*', '*/', '/*!', '99999', '-- '];
const texts = fc.string({
  unit: fc.constantFrom(...PIECES, 'a'.repeat(31)),
  maxLength: 30,
  size: 'max',
});
const dialects = fc.record({
  hasEscapes: fc.boolean(),
  hasAnsiQuotes: fc.boolean(),
  version: fc.constantFrom(80_400, 90_704),
});
const RUNS = { numRuns: 2000 };

function tokensOf(sql: string, dialect: Dialect): readonly (readonly [TokenKind, string])[] {
  const tokens = new Tokenizer(Buffer.from(sql, 'latin1'), dialect);
  const found: [TokenKind, string][] = [];
  while (tokens.next() !== 'end') found.push([tokens.kind, sql.slice(tokens.start, tokens.end)]);
  return found;
}

test('the tokenizer terminates on any input, and returns tokens in order and within the bounds of the input', async () => {
  const property = fc.property(texts, dialects, (sql, dialect) => {
    const tokens = new Tokenizer(Buffer.from(sql, 'latin1'), dialect);
    for (let end = 0, count = 0; tokens.next() !== 'end'; end = tokens.end, count += 1) {
      assert.ok(count < sql.length && end <= tokens.start && tokens.end <= sql.length);
      assert.ok(tokens.start < tokens.end || tokens.kind === 'invalid');
    }
    assert.deepEqual([tokens.next(), tokens.end], ['end', sql.length]);
  });
  await fc.assert(property, RUNS);
});

test('the tokenizer reads a quoted string or identifier as one token whatever it contains, even inside a versioned comment', async () => {
  const property = fc.property(texts, dialects, fc.boolean(), (text, dialect, doubles) => {
    const escaped = dialect.hasEscapes ? text.replaceAll('\\', '\\\\') : text;
    const string = `'${escaped.replaceAll("'", doubles || !dialect.hasEscapes ? "''" : "\\'")}'`;
    const name = `\`${text.replaceAll('`', '``')}\``;
    assert.deepEqual(tokensOf(`${string}/*!80000${name}@${string}*/$t$${text}$t$`, dialect), [
      ['string', string],
      ['identifier', name],
      ['userVariable', `@${string}`],
      ['string', `$t$${text}$t$`],
    ]);
  });
  await fc.assert(property, RUNS);
});

test('a comment with any content does not change the tokens after it', async () => {
  const property = fc.property(texts, texts, (text, sql) => {
    const block = `/* ${text.replaceAll('*/', '* /')}*/`;
    const line = text.replaceAll('\n', ' ').replaceAll('\0', ' ');
    for (const comment of [block, `/*!99999 ${block} */`, `#${line}\n`, `-- ${line}\n`])
      assert.deepEqual(tokensOf(comment + sql, DEFAULT_DIALECT), tokensOf(sql, DEFAULT_DIALECT));
  });
  await fc.assert(property, RUNS);
});
