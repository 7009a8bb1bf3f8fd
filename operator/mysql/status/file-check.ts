import { errnoOf, type Row } from '../session.ts';

/**
 * Makes mysqld create, write, read and delete temporary files, by sorting more than fits into its
 * buffer. The statement works on a read-only member, logs nothing and syncs nothing.
 */
export const FILE_CHECK_STATEMENT = `SELECT
  /*+ SET_VAR(sort_buffer_size = 32768) SET_VAR(max_sort_length = 1024) */ 1
  FROM information_schema.character_sets
  ORDER BY CAST(CHARACTER_SET_NAME AS BINARY(1000)) LIMIT 1 OFFSET 1000`;

const SYSTEM_ERROR = /\(OS errno (\d+) - ([^)]+)\)/;
/** A lack of file descriptors comes from the clients, which would follow a new primary. */
const TOO_MANY_OPEN_FILES = ['23', '24'];

/**
 * Checks whether a member can create and write a file.
 * @returns the operating system's error message; undefined if it has reported none
 * @throws Error if the member does not respond
 */
export async function checkFiles(
  run: (sql: string) => Promise<readonly Row[]>,
): Promise<string | undefined> {
  try {
    await run(FILE_CHECK_STATEMENT);
    return undefined;
  } catch (error) {
    if (errnoOf(error) === undefined) throw error;
    const [, errno = '', message] = SYSTEM_ERROR.exec((error as Error).message) ?? [];
    return TOO_MANY_OPEN_FILES.includes(errno) ? undefined : message;
  }
}
