import type { WriteStream } from 'node:tty';
import { stripVTControlCharacters } from 'node:util';

const ESCAPE = '\u001B[';
/** A terminal shows everything between these two at once, or ignores them. */
const BEGIN_FRAME = `${ESCAPE}?2026h`;
const END_FRAME = `${ESCAPE}?2026l`;
const HIDE_CURSOR = `${ESCAPE}?25l`;
const SHOW_CURSOR = `${ESCAPE}?25h`;

/** The last lines of a terminal, which are drawn again and again. Others scroll above them. */
export class Screen {
  readonly #terminal: WriteStream;
  #drawn: readonly string[] = [];

  constructor(terminal: WriteStream) {
    this.#terminal = terminal;
    terminal.write(HIDE_CURSOR);
  }

  /** Whether the terminal has room for the lines, of which it wraps the long ones. */
  fits(lines: readonly string[]): boolean {
    // The last row is for the cursor.
    return this.#heightOf(lines) < this.rows;
  }

  /** How many rows the terminal has. Some say 0, or nothing. */
  get rows(): number {
    return this.#terminal.rows || 24;
  }

  /** Replaces the lines that were drawn. Those that do not fit are left out. */
  draw(lines: readonly string[]): void {
    // Measured anew: a terminal that became narrower has wrapped them.
    const height = this.#heightOf(this.#drawn);
    const up = height === 0 ? '' : `${ESCAPE}${height}A`;
    const drawn = [...lines];
    while (!this.fits(drawn)) drawn.pop();
    const text = drawn.map((line) => `${line}\n`).join('');
    this.#terminal.write(`${BEGIN_FRAME}${up}\r${ESCAPE}J${text}${END_FRAME}`);
    this.#drawn = drawn;
  }

  /** Leaves the lines where they are. The next ones are drawn below. */
  keep(): void {
    this.#drawn = [];
  }

  /** Gives the terminal back as it was. */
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
