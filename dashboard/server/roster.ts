import type { Seen } from './platform.ts';

/** Follows which parts exist while a stack is scaled. */
export class Roster {
  #names: ReadonlySet<string> = new Set();
  readonly #new = new Set<string>();

  /** @returns the differences from the last call. The parts of the first call are not `added`. */
  update(parts: readonly Seen[]): { readonly added: string[]; readonly gone: string[] } {
    const before = this.#names;
    const names = new Set(parts.map(({ name }) => name));
    this.#names = names;
    const added = before.size === 0 ? [] : [...names].filter((name) => !before.has(name));
    const gone = [...before].filter((name) => !names.has(name));
    for (const name of added) this.#new.add(name);
    for (const { name, process } of parts) if (process === 'runs') this.#new.delete(name);
    return { added, gone };
  }

  /** Whether a part was added and has not run yet. It is no fault that it has no process. */
  isNew(name: string): boolean {
    return this.#new.has(name);
  }
}
