import type { Fault, Schedule, Trigger } from '../schedule.ts';

/** A scripted fault schedule that reproduces one way in which replicated databases lose data. */
export interface Scenario {
  readonly name: string;
  /** The description, in which P is the primary, and R1 and R2 are its replicas. */
  readonly text: string;
  readonly schedule: Schedule;
  /**
   * The expected outcome. By default, writes must resume. `refused` means that the operator must
   * wait for an administrator.
   */
  readonly ends?: 'refused' | 'healed or refused';
}

/** Builds a fault that begins at a fixed time. Its operator defaults to the first. */
export const fault = (
  given: Omit<Fault, 'on' | 'operator'> & Partial<Pick<Fault, 'operator'>>,
): Fault => ({ operator: 0, ...given });

/** By default, a triggered fault hits the member that runs the statement, or the operator that sent it. */
type Triggered = Pick<Fault, 'at' | 'kind' | 'forMs'> &
  Partial<Pick<Fault, 'target' | 'operator' | 'site'>>;

const triggered =
  (when: Trigger['when']) =>
  (statement: string, given: Triggered, nth = 1): Fault => ({
    on: { statement, nth, when },
    target: 'there',
    operator: 'there',
    ...given,
  });

/** Builds a fault that an operator's nth statement with this text triggers, from the time `at` on. */
export const before = triggered('before');
export const after = triggered('after');

/** Builds a schedule that defaults to one operator and about ten writes per second. */
export function scheduleOf(faults: readonly Fault[], rest: Partial<Schedule> = {}): Schedule {
  const load = { writers: 2, pauseMs: 150 };
  return { seed: 1, operators: 1, lease: false, load, faults, ...rest };
}

export const scenario = (
  name: string,
  text: string,
  faults: readonly Fault[],
  rest: Partial<Scenario & Schedule> = {},
): Scenario => {
  const { ends, ...schedule } = rest;
  return { name, text, ...(ends && { ends }), schedule: scheduleOf(faults, schedule) };
};
