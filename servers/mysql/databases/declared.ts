import type { Declaration } from '../../../config/sections/databases.ts';
import { changeText, createDatabase } from './create.ts';
import type { DatabaseHome } from './home.ts';

/**
 * Creates the declared databases. One that fails does not hold back the others.
 * @param report told each change
 * @returns a message for each database that failed, by its name
 * @throws the signal's reason
 */
export async function createDeclared(
  home: DatabaseHome,
  declarations: readonly Declaration[],
  report: (text: string) => void,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, string>> {
  const failures = new Map<string, string>();
  for (const { name: database, user, requireTls } of declarations) {
    const wanted = { database, user, requireTls, isDeclared: true };
    try {
      const change = changeText(wanted, await createDatabase(home, wanted, signal));
      if (change !== undefined) report(change);
    } catch (error) {
      signal.throwIfAborted();
      failures.set(
        database,
        `The declared database ${database} is not ready. ${(error as Error).message}`,
      );
    }
  }
  return failures;
}
