import type { Fault, FaultKind, Schedule, Target } from '../schedule.ts';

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

export const fault = (at: number, kind: FaultKind, target: Target, forMs: number): Fault => ({
  at,
  kind,
  target,
  operator: 0,
  forMs,
});
export const at = (
  from: number,
  [when, statement]: readonly ['before' | 'after', string],
  [kind, target, forMs]: readonly [FaultKind, Target, number],
): Fault => ({ at: from, on: { statement, nth: 1, when }, kind, target, operator: 'there', forMs });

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
