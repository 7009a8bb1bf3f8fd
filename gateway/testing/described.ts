import { DEFAULT_DIALECT } from '../../common/sql/tokenizer.ts';
import { Catalog, type Program } from '../decide/schema/programs.ts';
import { describe } from '../decide/statements/describe.ts';
import type { Statement } from '../decide/statements/statement.ts';
import { atOnce } from '../turns.ts';

export const slicesOf = (sql: string, hasEscapes = true): Generator<void, Statement> =>
  describe(Buffer.from(sql), { ...DEFAULT_DIALECT, hasEscapes });

export const described = (sql: string, hasEscapes = true): Statement =>
  atOnce(slicesOf(sql, hasEscapes));

export const catalogOf = (programs: readonly Program[]): Catalog =>
  atOnce(new Catalog().replacedBy(programs));
