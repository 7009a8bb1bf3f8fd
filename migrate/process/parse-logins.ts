import { Problem } from '../../common/errors/problem.ts';
import type { Logins } from '../state.ts';

/** @param place where the platform stores them */
export function parseLogins(json: string, place: string): Logins {
  try {
    return { ...(JSON.parse(json) as Logins) };
  } catch {
    // The parser's message quotes the text, and with it the password.
    throw new Problem(
      `Cannot read the login of the migration's source: ${place} is not valid JSON. Delete it, ` +
        'then run npx holdfast migrate start again.',
    );
  }
}
