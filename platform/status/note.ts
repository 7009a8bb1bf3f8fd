import { styleText } from 'node:util';

/** A line of the status. A warning is yellow, and a problem is red. */
export type Note = string | { readonly color: 'yellow' | 'red'; readonly text: string };

export const note = (color: 'yellow' | 'red', text: string): Note => ({ color, text });

/** Formats a note for a terminal. */
export const colored = (one: Note): string =>
  typeof one === 'string' ? one : styleText(one.color, one.text);
