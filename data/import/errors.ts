import { Problem } from '../../common/errors/problem.ts';
import { DEMOTION_ERRORS } from '../../common/mysql/retryable-errors.ts';
import { printable } from '../../common/terminal/printable.ts';

/**
 * Advice appended to the error for a statement that an import cannot run. The advice is to load the
 * whole dump into a scratch server, because running that one statement apart from the rest could
 * produce different data.
 */
export const SCRATCH_SERVER =
  'Load the whole file into a scratch MySQL server with the mysql client, and import a mysqldump of the result';

/**
 * Advice appended to the error for a `mysql` client command in a dump. Client commands are never
 * run, because they can execute shell commands.
 */
export const CLIENT_COMMAND = 'Replace it with SQL, or remove it if it has no effect on the data';

/** Advice appended to the error for a dump that depends on rows already in the cluster. */
export const IN_PLACE =
  'To change existing data in place, check which databases the file names, and run all of it with the mysql client ' +
  '(npx holdfast database url NAME --for mysql); that is not atomic';

/** The dump cannot be imported as it is. A retry would fail in the same way. */
export class Refusal extends Problem {
  override name = 'Refusal';
  override readonly code = 'IMPORT_REFUSED';
  constructor(message: string, options?: ErrorOptions) {
    super(printable(message), options);
  }
}

/** The member died, or is no longer the primary. The import can continue on the next primary. */
export class PrimaryLost extends Problem {
  override name = 'PrimaryLost';
  override readonly code = 'NO_PRIMARY';
}

/** MySQL rejected a statement. */
export class SqlError extends Problem {
  override name = 'SqlError';
  override readonly code = 'IMPORT_FAILED';
  readonly errno: number;
  constructor(errno: number, message: string, options?: ErrorOptions) {
    super(printable(`${message.replace(/\.$/, '')} (MySQL error ${errno}).`), options);
    this.errno = errno;
  }
}

/**
 * Classifies a failure as PrimaryLost or SqlError.
 * @param errno undefined when the server did not respond
 */
export function failure(errno: number | undefined, message: string, cause: unknown): Problem {
  const isOfClient = errno === undefined || errno < 1000 || (errno >= 2000 && errno < 3000);
  return isOfClient || DEMOTION_ERRORS.has(errno)
    ? new PrimaryLost(printable(message), { cause })
    : new SqlError(errno, message, { cause });
}
