/** Quotes an argument of an nginx directive, such as a path that may contain spaces. */
export const quoted = (text: string): string => `"${text.replaceAll(/["\\]/g, String.raw`\$&`)}"`;

/** nginx has no escape for `$`. This defines a variable that {@link literal} uses instead. */
export const DOLLAR = '  geo $dollar {\n    default "$";\n  }';

/** Quotes an argument and escapes `$`, for directives that expand variables. */
export const literal = (text: string): string => quoted(text.replaceAll('$', () => '${dollar}'));
