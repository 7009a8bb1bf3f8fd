import { abbreviateGtidSet, parseGtidSet } from '../../common/gtid/set.ts';
import type { OperatorView } from '../../operator/view.ts';

/** A name-value pair in a component's details popover. */
export type Fact = readonly [name: string, value: string];

const shown = (gtids: string | null | undefined): string =>
  typeof gtids === 'string' ? abbreviateGtidSet(parseGtidSet(gtids)) : 'unknown';

/** Formats the operator's status of a member for the details popover. */
export function factsOfMember({ members }: OperatorView, name: string): readonly Fact[] {
  const member = members.find((one) => one.name === name);
  if (member === undefined) return [];
  const { role, epoch, promised, executed, missingCount, errant, lagSeconds } = member;
  const isPromised = promised !== undefined && promised !== epoch;
  const lag = `${lagSeconds ?? '–'} s, ${missingCount ?? 'unknown'} transactions`;
  const phrases = [role, ...(member.evidence ?? []), member.work, member.problem];
  return [
    ['epoch', `${epoch ?? '–'}${isPromised ? `, fenced for ${promised}` : ''}`],
    ['GTID set', shown(executed)],
    ['lag', role === 'primary' ? 'none: it is the primary' : lag],
    ...(member.durability ? [['durability', member.durability] as const] : []),
    ...(errant === undefined || errant === '' ? [] : [['errant GTIDs', shown(errant)] as const]),
    ...(member.markedErrant === true ? [['errant mark', 'set until it is repaired'] as const] : []),
    ...(member.applying ? [['applier', member.applying.text] as const] : []),
    ...(member.blockers ?? []).map(({ reason, remedy }): Fact => [
      'blocked',
      `${reason}. ${remedy}`,
    ]),
    ['operator', phrases.filter((word) => word !== null && word !== undefined).join('; ')],
  ];
}

/** Formats the operator's epoch, situation and decision for the details popover. */
export function factsOfOperator({
  epoch,
  situation,
  decision,
  acting,
  paused,
}: OperatorView): readonly Fact[] {
  const more = paused ? ', paused by an administrator' : acting ? '' : ', on standby';
  const phrases = [decision?.kind, decision?.reason, decision?.remedy];
  return [
    ['epoch', String(epoch ?? '–')],
    ['situation', `${situation ?? 'unknown'}${more}`],
    ['decision', phrases.filter((word) => word !== undefined).join(': ')],
  ];
}
