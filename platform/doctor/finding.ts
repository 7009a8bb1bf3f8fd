/** The outcome of a check. `unknown`: it could not run, which is not a pass. */
export type Result = 'ok' | 'warning' | 'error' | 'unknown';

/** One line of `holdfast doctor`. */
export interface Finding {
  /**
   * The check's ID, which is stable across releases, unlike the messages. A check can have several
   * findings.
   */
  readonly check: string;
  readonly result: Result;
  /** A description of the finding. */
  readonly cause: string;
  /** How to fix the problem. Null if the result is `ok`. */
  readonly remedy: string | null;
}

export const ok = (check: string, cause: string): Finding => ({
  check,
  result: 'ok',
  cause,
  remedy: null,
});

const withRemedy =
  (result: Exclude<Result, 'ok'>) =>
  (check: string, cause: string, remedy: string): Finding => ({ check, result, cause, remedy });

/** Creates a warning finding: holdfast runs, but with reduced availability or capacity. */
export const warning = withRemedy('warning');
/** Creates an error finding: holdfast, or a part of it, does not work. */
export const error = withRemedy('error');
export const unknown = withRemedy('unknown');

/** Whether all checks passed. A warning counts as a pass. */
export const passes = (findings: readonly Finding[]): boolean =>
  findings.every(({ result }) => result === 'ok' || result === 'warning');

/** Returns `problems`, or a single `ok` finding with `text` if there are none. */
export const orOk = (
  problems: readonly Finding[],
  check: string,
  text: string,
): readonly Finding[] => (problems.length > 0 ? problems : [ok(check, text)]);

/** An observed value, or the reason why it could not be read. */
export type Observed<T> = { readonly value: T } | { readonly failure: string };

/** Calls `read`, and captures its value or its error message. Never rejects. */
export async function observe<T>(read: () => T | Promise<T>): Promise<Observed<T>> {
  try {
    return { value: await read() };
  } catch (cause) {
    return { failure: cause instanceof Error ? cause.message : String(cause) };
  }
}

/**
 * Combines two observed values into a pair. If either could not be read, returns the first failure.
 */
export function both<A, B>(a: Observed<A>, b: Observed<B>): Observed<readonly [A, B]> {
  if ('failure' in a) return a;
  return 'failure' in b ? b : { value: [a.value, b.value] };
}

/**
 * The observed value, or `fallback` if reading it failed. Use it only for optional details of a
 * finding.
 */
export const valueOr = <T>(observed: Observed<T>, fallback: T): T =>
  'value' in observed ? observed.value : fallback;

const remedyFor = (failure: string): string =>
  /forbidden/i.test(failure)
    ? 'Ask for this RBAC permission, or have an administrator run this command.'
    : 'Fix that, and run this command again.';

/**
 * Runs a check on an observed value. If the observation failed, reports that the check could not
 * run.
 */
export const judged = <T>(
  check: string,
  observed: Observed<T>,
  judge: (value: T) => readonly Finding[],
): readonly Finding[] =>
  'value' in observed
    ? judge(observed.value)
    : [
        unknown(
          check,
          `This check could not run: ${observed.failure}`,
          remedyFor(observed.failure),
        ),
      ];

/** Ends a text with a period. */
export const sentence = (text: string): string => text.trim().replace(/[.\s]*$/, '.');

/**
 * Turns a Problem's message into an error finding. The first sentence is the cause, and the rest is
 * the remedy.
 */
export function errorFrom(check: string, message: string): Finding {
  const [, cause = message, remedy = 'Fix that, and run this command again.'] =
    /^(.*?\.) (?=[A-Z])(.+)$/s.exec(message) ?? [];
  return error(check, cause, remedy);
}
