import { DEFAULT_DIALECT } from '../../common/sql/tokenizer.ts';
import { describe } from '../decide/statements/describe.ts';
import type { Statement } from '../decide/statements/statement.ts';

export const slicesOf = (sql: string, hasEscapes = true): Generator<void, Statement> =>
  describe(Buffer.from(sql), { ...DEFAULT_DIALECT, hasEscapes });

export function described(sql: string, hasEscapes = true): Statement {
  const slices = slicesOf(sql, hasEscapes);
  for (let slice = slices.next(); ; slice = slices.next())
    if (slice.done === true) return slice.value;
}
