import type { Inspection } from './inspection.ts';
import type { Warnings } from './warnings.ts';

/** For a command that may have left state which session tracking does not report. */
export interface Finding {
  /** Undefined: the state is unknown until a later command. */
  readonly inspection?: Inspection | undefined;
  /** The gateway's statements have overwritten the command's results on the member. */
  readonly overwritten?: { readonly warnings: Warnings | undefined };
}
