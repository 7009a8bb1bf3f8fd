import { escaped } from './escaped.ts';

/*
 * Builds SQL that recreates a JSON document with the exact types of its values. Strings are latin1,
 * one character per byte.
 */

interface Value {
  /** The value's text; for an array or object, only the opening bracket. */
  readonly token: string;
  readonly start: number;
  end: number;
  /** An array's elements, or an object's alternating keys and values. */
  readonly children: Value[];
  type?: string;
}

/**
 * Parses JSON text.
 * @returns all values and keys in document order
 */
function parse(text: string): readonly Value[] {
  const [values, open]: [Value[], Value[]] = [[], []];
  // Mask escape sequences, so that the regular expression for strings needs no backtracking stack.
  const plain = text.replaceAll(/\\./g, '__');
  for (const { 0: token, index: start } of plain.matchAll(/"[^"]*"|[[\]{}]|[\w.+-]+/g)) {
    const end = start + token.length;
    const closed = token === ']' || token === '}' ? open.pop() : undefined;
    if (closed !== undefined) {
      closed.end = end;
      continue;
    }
    const value = { token: text.slice(start, end), start, end, children: [] };
    values.push(value);
    open.at(-1)?.children.push(value);
    if (token === '[' || token === '{') open.push(value);
  }
  return values;
}

/**
 * Passes a value through a JSON_TABLE column, the only way to give a JSON value certain SQL types.
 */
const fromColumn = (type: string, value: string): string => `(SELECT CAST(v AS JSON)
  FROM JSON_TABLE(JSON_ARRAY(${value}), '$[0]' COLUMNS (v ${type} PATH '$' ERROR ON ERROR)) AS j)`;

/**
 * Builds the SQL for a binary value (BLOB, BINARY or BIT, for example) inside a JSON document.
 * MySQL calls such values opaque.
 * @param token such as `"base64:type252:YQ=="`, where 252 is the protocol's column type code
 */
function opaque(token: string): string {
  const [, code = '', base64 = ''] = (JSON.parse(token) as string).split(':');
  const bytes = Buffer.from(base64, 'base64');
  const value = `x'${bytes.toString('hex')}'`;
  if (code === 'type15') return value;
  if (code === 'type16')
    return fromColumn(`BIT(${8 * bytes.length})`, `CAST(${value} AS UNSIGNED)`);
  const type = {
    type249: 'TINYBLOB',
    type250: 'MEDIUMBLOB',
    type251: 'LONGBLOB',
    type252: 'BLOB',
    type254: `BINARY(${bytes.length})`,
  }[code];
  if (type === undefined) throw new RangeError(`SQL cannot create a JSON value of ${code}`);
  return fromColumn(type, value);
}

/** Builds the SQL for a typed scalar; undefined if parsing its JSON text gives the same value. */
function scalar({ token, type = '' }: Value): string | undefined {
  switch (type) {
    case 'i':
      return Number(token) < 2 ** 32 ? undefined : token;
    case 'u':
      return Number(token) < 2 ** 32 ? `CAST(${token} AS UNSIGNED)` : undefined;
    case 'f':
      // Use an SQL literal for long numbers, because MySQL's JSON parser can get the last bit
      // wrong.
      if (token.includes('e')) return token;
      return token.length > 16 ? `${token}e0` : undefined;
    case 'n':
      return token.includes('.')
        ? token
        : `CAST(${token} AS DECIMAL(${Math.min(token.length, 65)}))`;
    case 'd':
      return `DATE ${token}`;
    case 't':
      return `TIME ${token}`;
    case 's':
      return `TIMESTAMP ${token}`;
    case 'z':
      return fromColumn('TIMESTAMP(6)', token);
    case 'b':
      return opaque(token);
    default:
      return undefined;
  }
}

/**
 * Builds the SQL that recreates a JSON document with the exact types of its values.
 * @param types one type code per value: see snapshot/values.ts
 * @returns an SQL expression, or undefined if the JSON text alone preserves all values
 */
export function jsonExpression(text: string, types: string): string | undefined {
  if (/^[-if]*$/.test(types) && !/[\d.]{10}|\de/.test(text)) return undefined;
  const values = parse(text);
  const inside = (bracket: string): Value[] =>
    values.flatMap(({ token, children }) => (token === bracket ? children : []));
  const typed = [...values.slice(0, 1), ...inside('{').filter((_, at) => at % 2), ...inside('[')];
  if (typed.length !== types.length) throw new RangeError('a JSON document is too large to read');
  for (const [at, value] of typed.entries()) value.type = types.charAt(at);

  function expression(value: Value): string | undefined {
    const parts = value.children.map(expression);
    if (parts.every((part) => part === undefined)) return scalar(value);
    const list = value.children.map(({ start, end, type }, at) => {
      const json = escaped(text.slice(start, end));
      return parts[at] ?? (type === undefined ? `JSON_UNQUOTE(${json})` : `CAST(${json} AS JSON)`);
    });
    return `${value.token === '{' ? 'JSON_OBJECT' : 'JSON_ARRAY'}(${list.join()})`;
  }
  const root = values[0] && expression(values[0]);
  return root && `CAST(${root} AS JSON)`;
}
