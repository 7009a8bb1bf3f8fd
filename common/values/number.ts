const PLAIN = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i;
const GROUPED = /^[+-]?[1-9]\d{0,2}([,_'\s])\d{3}(\1\d{3})*(\.\d+)?$/;
const DECIMAL_COMMA = /^[+-]?\d+,\d+$/;
/**
 * Matches ambiguous numbers such as 1,500 and 1.500, which mean 1500 in some countries and 1.5 in
 * others.
 */
const AMBIGUOUS = /^[+-]?[1-9]\d{0,2}([,.])\d{3}$/;

/**
 * Parses a number as people type it: `1000000`, `1,000,000`, `1_000_000`, `1e6`, `.5` or `0,5`.
 * @returns NaN for any other format, and for ambiguous input: `1.000` if `kind` is `integer`, or
 * `1,500` if `kind` is `decimal`
 */
export function parseNumber(text: string, kind: 'integer' | 'decimal'): number {
  const clean = text.trim().replace(/^(["'])(.*)\1$/, '$2');
  if (AMBIGUOUS.exec(clean)?.[1] === (kind === 'integer' ? '.' : ',')) return NaN;
  const value = valueOf(clean);
  return kind === 'decimal' || Number.isSafeInteger(value) ? value : NaN;
}

function valueOf(text: string): number {
  if (GROUPED.test(text)) return Number(text.replaceAll(/[,_'\s]/g, ''));
  if (DECIMAL_COMMA.test(text)) return Number(text.replace(',', '.'));
  return PLAIN.test(text) ? Number(text) : NaN;
}
