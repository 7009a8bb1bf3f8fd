import { registerHooks } from 'node:module';

/** A change of one file, as text. */
export interface Edit {
  /** From the project's directory on. */
  readonly file: string;
  /** Must be there exactly once. */
  readonly find: string;
  readonly replace: string;
}

/** Changes a text. @throws Error when there is not exactly one place to change */
export function edited(source: string, { file, find, replace }: Edit): string {
  const parts = source.split(find);
  if (parts.length === 2) return parts.join(replace);
  throw new Error(`${file} must have ${JSON.stringify(find)} once: bring the mutant up to date.`);
}

/**
 * Changes the operator's code as it is loaded into this thread from now on. Nothing on disk is
 * touched.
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
