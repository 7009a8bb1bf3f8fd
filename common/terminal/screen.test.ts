import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { WriteStream } from 'node:tty';
import { Screen } from './screen.ts';

test('a new frame replaces the previous one, including lines that the terminal wrapped', () => {
  let written = '';
  const terminal = { rows: 5, columns: 80, write: (text: string) => (written = text) };
  const screen = new Screen(terminal as unknown as WriteStream);
  const frame = (...lines: readonly string[]): string => {
    screen.draw(lines);
    return written.replaceAll('\u001B[', '^');
  };
  assert.equal(
    frame('abcdefgh', '^31mabcd^0m'.replaceAll('^', '\u001B[')),
    '^?2026h\r^Jabcdefgh\n^31mabcd^0m\n^?2026l',
  );
  terminal.columns = 4;
  assert.equal(frame('one'), '^?2026h^3A\r^Jone\n^?2026l');
  assert.equal(
    frame('1', '12345', '3', '4'),
    '^?2026h^1A\r^J1\n12345\n3\n^?2026l',
    'a row too many',
  );
  screen.keep();
  assert.equal(frame('below'), '^?2026h\r^Jbelow\n^?2026l');
});
