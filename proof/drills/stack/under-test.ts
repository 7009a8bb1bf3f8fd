import type { Connection } from 'mysql2/promise';
import { until } from '../../../common/async/wait.ts';
import type { Platform } from '../../../dashboard/server/platform.ts';
import type { EdgeFault } from '../../../dashboard/server/proof.ts';
import type { OperatorView } from '../../../operator/view.ts';

/** What a drill needs of a stack, on any platform. */
export interface StackUnderTest {
  /** The addresses of all nginx. */
  readonly urls: readonly string[];
  /** All MySQL members. */
  readonly memberNames: readonly string[];
  /** What the acting operator says; null while none answers. */
  operator(signal: AbortSignal): Promise<OperatorView | null>;
  /** How the dashboard sees it. @param edgeBroken called when an nginx is broken */
  platformFor(edgeBroken: (fault: EdgeFault) => void): Platform;
  /** A session on a member. The caller ends it. @param user default: the operator's account */
  sql(name: string, user?: string): Promise<Connection>;
  /** @throws Unhealthy when the stack is not healthy in time */
  waitForHealth(timeoutMs: number, signal: AbortSignal): Promise<void>;
}

export class Unhealthy extends Error {
  override name = 'Unhealthy';
  /** What is missing, a few words each. */
  readonly missing: readonly string[];

  constructor(missing: readonly string[], timeoutMs: number, options: ErrorOptions) {
    super(`The stack is not healthy after ${timeoutMs} ms: ${missing.join('; ')}.`, options);
    this.missing = missing;
  }
}

interface HealthWait {
  /** @returns what is missing; nothing: the stack is healthy */
  readonly look: () => Promise<readonly string[]>;
  /** What is missing if `look` rejects. */
  readonly silent: string;
  readonly timeoutMs: number;
  readonly everyMs: number;
}

/** @throws Unhealthy when something is still missing at the end */
export async function untilHealthy(
  { look, silent, timeoutMs, everyMs }: HealthWait,
  signal: AbortSignal,
): Promise<void> {
  let missing: readonly string[] = [];
  try {
    await until({ what: 'Recovery of the stack', timeoutMs, everyMs, signal }, async () => {
      missing = [silent];
      missing = await look();
      return missing.length === 0 ? true : null;
    });
  } catch (error) {
    signal.throwIfAborted();
    throw new Unhealthy(missing, timeoutMs, { cause: error });
  }
}
