import type { Inspection } from './inspection.ts';
import type { Warnings } from './warnings.ts';

/** The result of inspecting a session after a command that may have changed untracked state. */
export interface Finding {
  /** Undefined if the session's state stays unknown until a later command. */
  readonly inspection?: Inspection | undefined;
  /** Set if the gateway's statements have overwritten the command's results on the member. */
  readonly overwritten?: { readonly warnings: Warnings | undefined };
}
