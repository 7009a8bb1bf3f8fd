import { Problem } from '../../common/errors/problem.ts';
import { printable } from '../../common/terminal/printable.ts';

/** Begins the refusal to which the CLI adds the cause and the remedy, from the follower's status. */
export const NOT_CAUGHT_UP = 'The follower has not caught up';

/** A step was rejected as unsafe, and changed nothing. The message may have several lines. */
export class Refused extends Problem {
  override name = 'Refused';
  override readonly code = 'MIGRATION_REFUSED';
  constructor(message: string, options?: ErrorOptions) {
    super(message.split('\n').map(printable).join('\n'), options);
  }
}

/**
 * A permanent failure: the migration can no longer keep the data on both servers equal. A retry
 * would fail in the same way.
 */
export class Broken extends Problem {
  override name = 'Broken';
  override readonly code = 'MIGRATION_BROKEN';
  constructor(message: string, options?: ErrorOptions) {
    super(printable(message), options);
  }
}

/** A retryable failure. A statement that was in flight may or may not have committed. */
export class Unavailable extends Problem {
  override name = 'Unavailable';
  override readonly code = 'UNAVAILABLE';
  constructor(message: string, options?: ErrorOptions) {
    super(printable(message), options);
  }
}

/** MySQL rejected a statement or a login. */
export class Rejected extends Problem {
  override name = 'Rejected';
  readonly errno: number;
  constructor(errno: number, message: string) {
    super(printable(`${message.replace(/\.$/, '')} (MySQL error ${errno}).`));
    this.errno = errno;
  }
}

/** A `catch` handler that turns MySQL's rejection into undefined, and rethrows other errors. */
export function ignoreRejected(error: unknown): undefined {
  if (!(error instanceof Rejected)) throw error;
}
