import type { Inspection } from './inspection.ts';
import type { Warnings } from './warnings.ts';

/**
 * What the gateway learned by querying a session's state. The gateway runs that query after a
 * command whose effects MySQL's session tracking might not report.
 */
export interface Finding {
  /** Undefined if the session's state stays unknown until a later command. */
  readonly inspection?: Inspection | undefined;
  /** Set if the command changed no such state, and the gateway has read only `FOUND_ROWS()`. */
  readonly only?: { readonly foundRows: string | undefined };
  /**
   * Set if the gateway's own queries have overwritten the diagnostics of the client's last command,
   * such as the warnings.
   */
  readonly overwritten?: { readonly warnings: Warnings | undefined };
}
