import type { Seen } from './platform.ts';

/** Tracks which components exist as a stack is scaled. */
export class Roster {
  #names: ReadonlySet<string> = new Set();
  readonly #new = new Set<string>();

  /**
   * Updates the list of components.
   * @returns the names that were added or removed since the last call. The first call reports
   * nothing as `added`.
   */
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

  /**
   * Whether a component was just added and has not started yet. For such a component, a missing
   * process is not a fault.
   */
  isNew(name: string): boolean {
    return this.#new.has(name);
  }
}
