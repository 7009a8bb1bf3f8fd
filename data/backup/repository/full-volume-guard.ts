import { isAbsolute } from 'node:path';
import { FULL_BYTES } from '../space/limits.ts';
import { volumeOf } from '../space/measure.ts';
import { FullError } from './restic-errors.ts';

/** How long an upload to a full volume may make no progress. */
const STUCK_MS = 30_000;

/** Ends an upload that hangs on a full volume, which would also block the prune that frees it. */
export class FullVolumeGuard implements Disposable {
  readonly #stuck = new AbortController();
  readonly #timer: NodeJS.Timeout | undefined;

  constructor(location: string) {
    if (isAbsolute(location)) this.#timer = setInterval(() => void this.#check(location), STUCK_MS);
  }

  get signal(): AbortSignal {
    return this.#stuck.signal;
  }

  noteProgress(): void {
    this.#timer?.refresh();
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }

  async #check(location: string): Promise<void> {
    const volume = await volumeOf(location);
    if (volume !== undefined && volume.freeBytes < FULL_BYTES)
      this.#stuck.abort(new FullError(location, { cause: new Error('restic made no progress') }));
  }
}
