import { Problem } from '../../../common/errors/problem.ts';
import type { Logins } from '../state.ts';

/**
 * Parses the stored credentials of a migration.
 * @param place where the credentials are stored, for the error message
 */
export function parseLogins(json: string, place: string): Logins {
  try {
    return { ...(JSON.parse(json) as Logins) };
  } catch {
    // Discard the parser's error, because it quotes the input, which contains the password.
    throw new Problem(
      `Cannot read the login of the migration's source: ${place} is not valid JSON. Delete it, ` +
        'then run npx holdfast migrate start again.',
    );
  }
}
