import type { WriteStream } from 'node:tty';
import { stripVTControlCharacters } from 'node:util';

const ESCAPE = '\u001B[';
/** Synchronized output: a terminal that supports these codes draws the frame atomically. */
const BEGIN_FRAME = `${ESCAPE}?2026h`;
const END_FRAME = `${ESCAPE}?2026l`;
const HIDE_CURSOR = `${ESCAPE}?25l`;
const SHOW_CURSOR = `${ESCAPE}?25h`;

/** A region at the bottom of a terminal that is redrawn in place. Earlier output stays above it. */
export class Screen {
  readonly #terminal: WriteStream;
  #drawn: readonly string[] = [];

  constructor(terminal: WriteStream) {
    this.#terminal = terminal;
    terminal.write(HIDE_CURSOR);
  }

  /** Whether the lines fit on the terminal, allowing for line wrapping. */
  fits(lines: readonly string[]): boolean {
    // The last row is for the cursor.
    return this.#heightOf(lines) < this.rows;
  }

  /** The terminal's height. Some terminals report 0 or undefined. */
  get rows(): number {
    return this.#terminal.rows || 24;
  }

  /** Replaces the lines that were drawn. Those that do not fit are left out. */
  draw(lines: readonly string[]): void {
    // Measure the previous frame again: if the terminal was narrowed, its lines have rewrapped.
    const height = this.#heightOf(this.#drawn);
    const up = height === 0 ? '' : `${ESCAPE}${height}A`;
    const drawn = [...lines];
    while (!this.fits(drawn)) drawn.pop();
    const text = drawn.map((line) => `${line}\n`).join('');
    this.#terminal.write(`${BEGIN_FRAME}${up}\r${ESCAPE}J${text}${END_FRAME}`);
    this.#drawn = drawn;
  }

  /** Makes the current lines permanent. The next frame is drawn below them. */
  keep(): void {
    this.#drawn = [];
  }

  /** Keeps the last frame and restores the cursor. */
  close(): void {
    this.keep();
    this.#terminal.write(SHOW_CURSOR);
  }

  #heightOf(lines: readonly string[]): number {
    const columns = this.#terminal.columns || 80;
    const rows = lines.map((line) =>
      Math.max(1, Math.ceil(stripVTControlCharacters(line).length / columns)),
    );
    return rows.reduce((sum, one) => sum + one, 0);
  }
}
