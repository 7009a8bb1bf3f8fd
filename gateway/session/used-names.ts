import { MAX_NAMES } from '../decide/outline.ts';
import { isNamedBy, keyOf } from '../decide/programs.ts';
import type { StoredPrograms } from '../programs.ts';

/** A session usually repeats fewer names than this. */
const GENERATION_NAMES = 500;

/** The names in a session's statements, by which it may have run a program that leaves state. */
export class UsedNames {
  readonly #programs: StoredPrograms;
  readonly #beganAt = performance.now();
  #recent = new Set<string>();
  /** Kept until the programs have been listed again, since they may name a new one. */
  #older = new Set<string>();
  #rotatedAt = 0;
  #found: string | undefined;

  constructor(programs: StoredPrograms) {
    this.#programs = programs;
  }

  add(names: ReadonlySet<string>, schema: Buffer): void {
    if (this.#recent.size > GENERATION_NAMES && this.#programs.listedAt > this.#rotatedAt) {
      this.statefulProgram();
      [this.#older, this.#recent, this.#rotatedAt] = [this.#recent, new Set(), performance.now()];
    }
    if (this.#recent.size > 2 * MAX_NAMES) this.#found ??= 'any stored program';
    if (this.#found !== undefined) return;
    for (const name of names) this.#recent.add(name);
    this.#recent.add(schema.toString());
  }

  /** Such as `trigger shop.audit`, according to the most recent list. */
  statefulProgram(): string | undefined {
    const hazards = this.#programs.hazardsSince(this.#beganAt);
    if (this.#found !== undefined || hazards.length === 0) return this.#found;
    const keys = new Set([...this.#older, ...this.#recent].map(keyOf));
    this.#found = hazards.find((hazard) => isNamedBy(keys, hazard))?.source;
    return this.#found;
  }
}
