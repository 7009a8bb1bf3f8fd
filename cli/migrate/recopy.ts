import { randomUUID } from 'node:crypto';
import type { Named } from '../../common/sql/token-cursor.ts';
import { EXIT, print, type Where } from '../../common/terminal/command.ts';
import { isConfirmed } from '../../common/terminal/confirm.ts';
import { printable } from '../../common/terminal/printable.ts';
import { Refused } from '../../data/migrate/errors.ts';
import { parseTable, pathOf } from '../../data/migrate/recopy/names.ts';
import { requestStep } from '../../platform/maintenance/migrate/request.ts';
import { detachOnInterrupt, targetAt } from './target.ts';
import { untilCaughtUp } from './watch.ts';

function tableIn(text: string): Named {
  const table = parseTable(text);
  if (table !== undefined) return table;
  throw new Refused(
    `Cannot copy "${text}" again. Write DATABASE.TABLE, with backticks around a name that has a dot.`,
  );
}

/** `holdfast migrate recopy`: has the follower copy tables again, and waits until it has caught up. */
export async function recopy(
  where: Where & { readonly yes?: boolean },
  names: readonly string[],
): Promise<number> {
  const tables = names.map(tableIn);
  const list = printable(tables.map(pathOf).join(', '));
  const target = await targetAt(where);
  const { stack, records, show } = target;
  const migration = await stack.migration();
  const selected = migration?.databases.map((name) => name.toLowerCase());
  const outside = tables.find(
    ({ database }) => selected?.includes(database.toLowerCase()) === false,
  );
  if (outside !== undefined)
    throw new Refused(
      `Cannot copy ${pathOf(outside)} again: it is not a table of ${migration?.databases.join(', ')}. Check the name.`,
    );
  const follower = migration?.phase === 'promoted' ? printable(migration.source) : 'the cluster';
  const consequence =
    `This drops ${list} on ${migration ? follower : 'the side that follows'}, and copies the rows, definition and triggers again ` +
    'from the side that applications use. Tables that are related by foreign keys are copied too if necessary. ' +
    'There can be no cutover until that is complete.';
  if (migration !== undefined && where.yes !== true && !(await isConfirmed(consequence))) {
    print('Nothing was changed.');
    return EXIT.failed;
  }
  const id = randomUUID();
  detachOnInterrupt(target, 'copy');
  await requestStep(records, 'verify', show, { recopy: { id, tables } });
  await untilCaughtUp(target, ({ recopied = [] }) => recopied.includes(id));
  show(`Copied ${list} again.\nNext: npx holdfast migrate verify`);
  return EXIT.ok;
}
