/** Control characters, and the bidirectional controls that reorder what a terminal shows. */
const CONTROLS = /[\p{Cc}\p{Bidi_Control}]/gu;

const escaped = (character: string): string =>
  `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;

/** Escapes control characters, so that untrusted text cannot inject terminal codes or newlines. */
export const printable = (text: string): string => text.replaceAll(CONTROLS, escaped);

/** Like {@link printable}, but keeps line feeds and tabs. */
export const printableLines = (text: string): string =>
  text.replaceAll(CONTROLS, (one) => (one === '\n' || one === '\t' ? one : escaped(one)));
