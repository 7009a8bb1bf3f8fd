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

/** Builds a fault. Its operator defaults to the one that triggers it, or else to the first. */
export const fault = (
  given: Omit<Fault, 'operator'> & Partial<Pick<Fault, 'operator'>>,
): Fault => ({
  operator: given.on === undefined ? 0 : 'there',
  ...given,
});

/** Triggers a fault just before the first statement of an operator that contains this text. */
export const before = (statement: string): Trigger => ({ statement, nth: 1, when: 'before' });
export const after = (statement: string): Trigger => ({ statement, nth: 1, when: 'after' });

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
