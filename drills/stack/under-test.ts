import { until, type Wait } from '../../common/async/wait.ts';
import { Problem } from '../../common/errors/problem.ts';
import type { Platform } from '../../dashboard/server/platforms/platform.ts';
import type { EdgeFault } from '../../dashboard/server/test-load.ts';
import type { OperatorView } from '../../operator/view.ts';
import type { SqlSession } from '../harness/sql.ts';

/** The interface through which a drill accesses a stack, on any platform. */
export interface StackUnderTest {
  /** The URLs of all nginx instances. */
  readonly urls: readonly string[];
  /** All MySQL members. */
  readonly memberNames: readonly string[];
  /** Returns the active operator's status, or null if no operator responds. */
  operator(signal: AbortSignal): Promise<OperatorView | null>;
  /**
   * Returns the dashboard's adapter for this stack.
   * @param edgeBroken called when an nginx instance fails
   */
  platformFor(edgeBroken: (fault: EdgeFault) => void): Platform;
  /**
   * Opens a session on a member. The caller must close it.
   * @param user defaults to the operator's account
   */
  sql(name: string, user?: string): Promise<SqlSession>;
  /**
   * Waits until the stack is healthy.
   * @throws Unhealthy on a timeout
   */
  waitForHealth(timeoutMs: number, signal: AbortSignal): Promise<void>;
}

export class Unhealthy extends Problem {
  override name = 'Unhealthy';
  /** The remaining health problems, a few words each. */
  readonly missing: readonly string[];

  constructor(missing: readonly string[], timeoutMs: number, options: ErrorOptions) {
    super(
      `The stack is not healthy after ${timeoutMs} ms: ${missing.join('; ')}. Check npx holdfast doctor, and retry.`,
      { ...options, code: 'UNAVAILABLE' },
    );
    this.missing = missing;
  }
}

/**
 * The timeout for a fault's expected effect, such as a failover. It only guards against hangs,
 * because each drill checks its own, stricter time limits.
 */
const EFFECT_MS = 120_000;

/** Polls until a fault's expected effect shows, for at most {@link EFFECT_MS}. See {@link until}. */
export const untilEffect = <T extends object | string | number | boolean>(
  what: string,
  { signal, everyMs = 50 }: Pick<Wait, 'everyMs'> & { readonly signal: AbortSignal },
  poll: Parameters<typeof until<T>>[1],
): Promise<T> => until({ what, timeoutMs: EFFECT_MS, signal, everyMs }, poll);

interface HealthWait {
  /** @returns the current health problems, or an empty list if the stack is healthy */
  readonly poll: () => Promise<readonly string[]>;
  /** The problem to report if `poll` rejects. */
  readonly silent: string;
  readonly timeoutMs: number;
  readonly everyMs: number;
}

/** Polls until the stack is healthy. @throws Unhealthy if problems remain at the timeout */
export async function untilHealthy(
  { poll, silent, timeoutMs, everyMs }: HealthWait,
  signal: AbortSignal,
): Promise<void> {
  let missing: readonly string[] = [];
  try {
    await until({ what: 'Recovery of the stack', timeoutMs, everyMs, signal }, async () => {
      missing = [silent];
      missing = await poll();
      return missing.length === 0 ? true : null;
    });
  } catch (error) {
    signal.throwIfAborted();
    throw new Unhealthy(missing, timeoutMs, { cause: error });
  }
}
