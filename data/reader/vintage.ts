import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { UnloggedMark } from '../../common/mysql/unlogged-mark.ts';

/** The changes of the members' data that no GTID shows. A reader stores the vintage of its clone. */
export type Vintage = Required<Pick<UnloggedMark, 'generation' | 'differedAt'>>;

const fileIn = (data: string): string => join(data, 'holdfast-vintage.json');

export const writeVintage = (data: string, vintage: Vintage): void =>
  writeFileSync(fileIn(data), JSON.stringify(vintage));

export const readVintage = (data: string): Vintage =>
  JSON.parse(readFileSync(fileIn(data), 'utf8')) as Vintage;

/** Why a reader's rows may differ from the members', although it has applied every transaction. */
export function outdatedBy(own: Vintage, members: Vintage): string | undefined {
  if (own.generation !== members.generation) return 'lacks the data that "holdfast data keep" kept';
  return own.differedAt < members.differedAt
    ? 'may be a clone of a replica whose rows differed'
    : undefined;
}
