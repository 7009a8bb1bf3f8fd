import {
  count,
  abbreviateGtidSet,
  parseGtidSet,
  subtract,
  union,
  type GtidSet,
} from '../../common/gtid/set.ts';
import type { MemberView, OperatorView } from '../../operator/view.ts';

/** Describes a member: its role, the evidence for it, its data and its repair. */
export function memberFacts(member: MemberView, operator: OperatorView): readonly string[] {
  const { role, epoch, promised = 0, counts, executed, evidence = [], work, problem } = member;
  const facts = [
    epoch === undefined ? role : `${role}, epoch ${epoch}`,
    ...evidence,
    member.markedErrant === true && 'marked errant',
    member.applying?.text,
    promised > (epoch ?? 0) && `fenced for epoch ${promised}`,
    counts === false && executed !== null && 'does not count toward the quorum yet',
    ...dataFacts(member, operator).map((fact) =>
      role === 'unreachable' ? `${fact}, when it last responded` : fact,
    ),
    work,
    typeof problem === 'string' && `repair postponed: ${problem}`,
  ];
  return facts.filter((fact) => typeof fact === 'string');
}

const transactions = (many: number): string =>
  `${many} ${many === 1 ? 'transaction' : 'transactions'}`;

/**
 * Compares a member's GTID set with the primary's or, if there is no primary, with the union of all
 * members' sets.
 */
function dataFacts(member: MemberView, { primary, members }: OperatorView): readonly string[] {
  const { name, executed, missing, errant = '' } = member;
  if (typeof executed !== 'string') return [];
  if (name === primary) return [`has ${transactions(count(parseGtidSet(executed)))}`];
  if (primary === null || typeof missing !== 'string') {
    const all = union(...members.map((one) => parseGtidSet(one.executed ?? '')));
    return [lacks(subtract(all, parseGtidSet(executed)), 'any member has')];
  }
  const own = parseGtidSet(errant);
  const ownText = `has ${transactions(count(own))} that ${primary} never had: ${listed(own)}`;
  return [lacks(parseGtidSet(missing), `${primary} has`), ...(own.size === 0 ? [] : [ownText])];
}

const lacks = (set: GtidSet, others: string): string =>
  set.size === 0
    ? `has every transaction that ${others}`
    : `lacks ${transactions(count(set))}: ${listed(set)}`;

/** Formats a GTID set with spaces after the commas, so that a terminal can wrap it. */
const listed = (set: GtidSet): string => abbreviateGtidSet(set).replaceAll(',', ', ');
