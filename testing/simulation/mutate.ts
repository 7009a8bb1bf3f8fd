import { registerHooks } from 'node:module';

/** A text replacement in one source file. */
export interface Edit {
  /** The path relative to the repository root. */
  readonly file: string;
  /** The text to replace. It must occur exactly once in the file. */
  readonly find: string;
  readonly replace: string;
}

/**
 * Applies an edit to source text.
 * @throws Error unless `find` occurs exactly once
 */
export function edited(source: string, { file, find, replace }: Edit): string {
  const parts = source.split(find);
  if (parts.length === 2) return parts.join(replace);
  throw new Error(`${file} must have ${JSON.stringify(find)} once: bring the mutant up to date.`);
}

/**
 * Installs a module loader hook that applies the edits to code that this thread imports later.
 * Files on disk are not modified.
 */
export function plantMutant(edits: readonly Edit[]): void {
  if (edits.length === 0) return;
  registerHooks({
    load: (url, context, nextLoad) => {
      const loaded = nextLoad(url, context);
      const mine = edits.filter(({ file }) => url.endsWith(`/${file}`));
      if (mine.length === 0) return loaded;
      const source =
        typeof loaded.source === 'string' ? loaded.source : new TextDecoder().decode(loaded.source);
      return { ...loaded, source: mine.reduce(edited, source) };
    },
  });
}
