import { printable } from '../../common/terminal/printable.ts';

const EXAMPLES = 5;

/**
 * Collects notes about items that an import skipped or converted, with a few examples for each
 * note.
 */
export class Notes {
  readonly #subjects = new Map<string, Set<string>>();

  /**
   * Adds a note, or adds a subject to an existing note with the same text.
   * @param subject a table, an account or a database that the note applies to
   */
  add(text: string, subject?: string): void {
    const subjects = this.#subjects.get(text) ?? new Set();
    this.#subjects.set(text, subject === undefined ? subjects : subjects.add(subject));
  }

  lines(): readonly string[] {
    return [...this.#subjects].map(([text, subjects]) => {
      const shown = [...subjects].slice(0, EXAMPLES).join(', ');
      const more = subjects.size > EXAMPLES ? ` and ${subjects.size - EXAMPLES} more` : '';
      return printable(subjects.size === 0 ? text : `${text}: ${shown}${more}`);
    });
  }
}
