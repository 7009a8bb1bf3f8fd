import { printable } from '../../../common/terminal/printable.ts';
import type { MigrationSession } from '../session.ts';
import { isSame, nameOf, readCatalog } from './accounts.ts';
import { isServerWide } from './administrators.ts';
import { ACCESS } from './ledger.ts';

/**
 * Unlocks the accounts with global privileges that the cutover locked, because the source still
 * needs its administrators. Applications stay locked, so that they fail instead of reading stale
 * data. Call this only when the source's databases are READ ONLY for good.
 * @param source undefined if it is unreachable
 * @returns the lines for the summary
 */
export async function releaseSource(
  cluster: MigrationSession,
  source: MigrationSession | undefined,
): Promise<readonly string[]> {
  const locked = (await ACCESS.read(cluster))?.value.source?.locked ?? [];
  if (locked.length === 0) return [];
  const catalog = source && (await readCatalog(source, []));
  const released = (catalog?.accounts.filter((one) => isServerWide(one, catalog)) ?? [])
    .filter((one) => locked.some((name) => isSame(name, one)))
    .map(nameOf);
  const left = [...new Set(locked.map(nameOf))].filter((name) => !released.includes(name));
  const lines: string[] = [];
  if (released.length > 0) {
    await source?.query(unlock(released));
    lines.push(`These accounts with global privileges are unlocked there: ${released.join(', ')}.`);
  }
  if (left.length > 0)
    lines.push('These accounts stay locked there, unless you run:', `  ${unlock(left)};`);
  return lines.map(printable);
}

const unlock = (names: readonly string[]): string =>
  `ALTER USER IF EXISTS ${names.join(', ')} ACCOUNT UNLOCK`;
