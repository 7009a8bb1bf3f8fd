import { DEFAULT_DIALECT } from '../../common/sql/tokenizer.ts';
import { describe } from '../decide/describe.ts';
import type { Statement } from '../decide/statement.ts';

/** In a session that has assigned a literal to `@known`. */
export const slicesOf = (sql: string, hasEscapes = true): Generator<void, Statement> =>
  describe(Buffer.from(sql), {
    dialect: { ...DEFAULT_DIALECT, hasEscapes },
    isKnown: (name) => name === 'known',
  });

export function described(sql: string, hasEscapes = true): Statement {
  const slices = slicesOf(sql, hasEscapes);
  for (let slice = slices.next(); ; slice = slices.next())
    if (slice.done === true) return slice.value;
}
