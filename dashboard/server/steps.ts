import type { EventCode } from '../../operator/event-codes.ts';
import type { EventView } from '../../operator/view.ts';
import type { Step } from '../protocol.ts';

/** A step of a failover. */
export interface FailoverStep {
  readonly at: number;
  readonly step: Step;
  /** The members involved in the step. */
  readonly members: readonly string[];
  readonly text: string;
}

const STEPS: ReadonlyMap<string | undefined, Step> = new Map<EventCode, Step>([
  ['PRIMARY_CHANGE_STARTED', 'notice'],
  ['MEMBERS_FENCED', 'fence'],
  ['PRIMARY_ELECTED', 'elect'],
  ['EPOCH_RECORDED', 'promote'],
  ['PRIMARY_WRITABLE', 'release'],
]);

/** The step of a failover that an operator event reports; undefined for any other event. */
export function stepOf({ at, code, text, member, members }: EventView): FailoverStep | undefined {
  const step = STEPS.get(code);
  if (step === undefined) return undefined;
  const about = members ?? (member === undefined ? [] : [member]);
  return { at: Date.parse(at), step, members: about, text: `${text}.` };
}
