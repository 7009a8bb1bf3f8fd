import { recopyCommand } from '../recopy/names.ts';
import type { Direction } from '../server.ts';
import type { MigrationSession } from '../session.ts';
import { tablesWith } from '../snapshot/owners.ts';

/**
 * Says how to remove the differences that a verification has found.
 * @param sessions one on each side
 */
export async function remediesFor(
  sessions: readonly MigrationSession[],
  { origin, destination, databases }: Direction,
  differences: readonly string[],
): Promise<readonly string[]> {
  const lines: string[] = [];
  const tables = await tablesWith(sessions, databases, differences);
  if (tables.length > 0)
    lines.push(
      `To replace these tables on the ${destination.kind} with those of the ${origin.kind}:`,
      `  ${recopyCommand(tables)}`,
    );
  if (
    tables.length === 0 ||
    differences.some((text) => /^(?:database|view|routine|event) /.test(text))
  )
    lines.push(
      `Correct objects other than tables on the ${destination.kind}, or end this migration.`,
    );
  return lines;
}
