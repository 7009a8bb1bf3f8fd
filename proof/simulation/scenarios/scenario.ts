import type { Fault, FaultKind, Schedule, Target } from '../schedule.ts';

/** How such systems lose data: one fixed schedule each. */
export interface Scenario {
  readonly name: string;
  /** What happens; P is the primary, R1 and R2 its replicas. */
  readonly text: string;
  readonly schedule: Schedule;
  /**
   * How the scenario may end, if not with writes that go on. `refused`: it is right that the operator
   * asks a person.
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

/** By default one operator, and a write about every tenth of a second. */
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
