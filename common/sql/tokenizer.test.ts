import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_DIALECT, type Dialect, Tokenizer } from './tokenizer.ts';

function tokensOf(sql: string, dialect: Partial<Dialect> = {}): string {
  const tokens = new Tokenizer(Buffer.from(sql, 'latin1'), { ...DEFAULT_DIALECT, ...dialect });
  const found: string[] = [];
  while (tokens.next() !== 'end')
    found.push(tokens.kind === 'symbol' ? tokens.name() : `${tokens.kind}<${tokens.name()}>`);
  return found.join(' ');
}

type Case = readonly [sql: string, tokens: string, dialect?: Partial<Dialect>];

const CASES: Readonly<Record<string, readonly Case[]>> = {
  'line comments': [
    ['a -- b\rc\nd # e', 'word<a> word<d>'],
    ['a--\x01b\n--\x7fc\n--', 'word<a>'],
    ['1--1', 'number<1> - - number<1>'],
    ['1--- a', 'number<1> -'],
  ],
  'block comments': [
    ["a/*/ ' /* */b/**/c", 'word<a> word<b> word<c>'],
    ['2*/* a */3 */', 'number<2> * number<3> * /'],
    ['/*+ BKA(t) */ a', 'hint</*+ bka(t) */> word<a>'],
    ['a /* b', 'word<a> invalid</* b>'],
  ],
  'versioned comments': [
    ["/*!a '*/' /* b */ c*/*2", 'word<a> string<*/> word<c> * number<2>'],
    ['/*!80400a*/ /*!80401 b */', 'word<a>', { version: 80_400 }],
    ['/*!1234 */ /*!800001*/', 'number<1234> number<1>'],
    ['/*!080000 a */ /*!100000 b */', 'word<a>'],
    ["/*!99999 ' /* /* a */ b */ c", 'word<c>'],
    ['/*! /*!99999 a */ b */', 'word<b>'],
    ['/*! /*! a */ */', 'word<a> * /'],
    ['/*! a # */', 'word<a> invalid<>'],
  ],
  'numbers and names': [
    ['1e5from 1.5from 1from', 'number<1e5> word<from> number<1.5> word<from> word<1from>'],
    ['1. .5 1.E-3 1e+a', 'number<1.> number<.5> number<1.e-3> word<1e> + word<a>'],
    ['f 1.e(', 'word<f> invalid<1.e> ('],
    ['0x1F 0X1F 0x1g 0x', 'number<0x1f> word<0x1f> word<0x1g> word<0x>'],
    ['0b10 0b12', 'number<0b10> word<0b12>'],
    ['t.1a.1e5 t .1', 'word<t> . word<1a> . word<1e5> word<t> number<.1>'],
    ['`t`.1a', 'identifier<t> number<.1> word<a>'],
    ['\xc3\x89A$ $a', 'word<\xc3\x89a$> word<$a>'],
  ],
  quotes: [
    ["'a''b' \"c\" `d``\\`", "string<a'b> string<c> identifier<d`\\>"],
    ["'\\'a\\\\' b", "string<\\'a\\\\> word<b>"],
    ["'\\' b", 'string<\\> word<b>', { hasEscapes: false }],
    ['"\\" b', 'identifier<\\> word<b>', { hasAnsiQuotes: true }],
    ["N'a' x'1f' t.x'a'", 'string<a> string<1f> word<t> . word<x> string<a>'],
    ["$$';$$ $a$ $$a$ t.$$", "string<';> string< $> word<t> . word<$$>"],
    ["'a''", "invalid<'a''>"],
    ['$a$ $A$', 'invalid<$a$ $a$>'],
  ],
  variables: [
    ["@A.b:=@'c d'", 'userVariable<a.b> := userVariable<c d>'],
    ['a@`%` @ b', 'word<a> userVariable<%> userVariable<> word<b>'],
    ['@@SESSION.a', 'systemVariable<@@> word<session> . word<a>'],
  ],
  NUL: [
    ["'\0' /*\0*/ a\0", 'string<\0> word<a>'],
    ['# a\0b', 'invalid<\0> word<b>'],
  ],
};

for (const [subject, cases] of Object.entries(CASES))
  test(`tokenizes ${subject}`, () => {
    for (const [sql, tokens, dialect] of cases) assert.equal(tokensOf(sql, dialect), tokens);
  });

test('tokenizes from a given start offset, and truncates a token name to 256 bytes', () => {
  const tokens = new Tokenizer(Buffer.from(`\x03 ${'A'.repeat(300)}`), DEFAULT_DIALECT, 1);
  assert.deepEqual([tokens.next(), tokens.start, tokens.end], ['word', 2, 302]);
  assert.equal(tokens.name(), 'a'.repeat(256));
});

test('sets dependsOnVersion for a /*!VERSION comment that only some supported MySQL versions execute', () => {
  const reported = ['', '80400', '80401', '99999'].map((version) => {
    const tokens = new Tokenizer(Buffer.from(`/*!${version} a */`), DEFAULT_DIALECT);
    tokens.next();
    return tokens.dependsOnVersion;
  });
  assert.deepEqual(reported, [false, false, true, true]);
});
