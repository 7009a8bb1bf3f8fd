import { write, writeSync } from 'node:fs';

const STDOUT = 1;
/** The delay before writing to a full pipe again, ms. */
const RETRY_MS = 50;
/** Lines are dropped while this many characters wait for a blocked disk or pipe. */
const MAX_PENDING = 4 * 2 ** 20;

/**
 * Standard output as a destination for pino. It drops lines that cannot be written. pino's own
 * destination ends the process on a full disk, or hangs it at its exit.
 */
export class LogOutput {
  #pending = '';
  #isWriting = false;

  constructor() {
    process.once('exit', () => this.flushSync());
  }

  write(line: string): void {
    if (this.#pending.length < MAX_PENDING) this.#pending += line;
    if (!this.#isWriting) this.#send(this.#take());
  }

  /** Makes one attempt to write the waiting lines. pino calls it after a fatal entry. */
  flushSync(): void {
    try {
      if (this.#pending !== '') writeSync(STDOUT, this.#take());
    } catch {
      // There is nowhere to report this.
    }
  }

  #take(): Buffer {
    const bytes = Buffer.from(this.#pending);
    this.#pending = '';
    return bytes;
  }

  #send(bytes: Buffer): void {
    this.#isWriting = bytes.length > 0;
    if (!this.#isWriting) return;
    write(STDOUT, bytes, (error, written) => {
      if (error?.code === 'EAGAIN') setTimeout(() => this.#send(bytes), RETRY_MS);
      else this.#send(error || written === bytes.length ? this.#take() : bytes.subarray(written));
    });
  }
}
