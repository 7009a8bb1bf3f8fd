import { count, formatGtidSet, subtract } from '../common/gtid/set.ts';
import type { Context } from './act/context.ts';
import { highestRow } from './decide/epoch.ts';
import { mayHaveForgotten } from './decide/failover/witness.ts';
import { keylessTablesOf } from './decide/keyless.ts';
import type { ReachableMember, Contact, MemberObservation } from './decide/observation.ts';
import { isFenced, isOpen, servingPrimary } from './decide/roles.ts';
import type { Diagnosis } from './diagnose/diagnosis.ts';
import { errantOn } from './diagnose/errant.ts';
import { expectedFailoverSeconds } from './diagnose/failover-time.ts';
import { summarize, type Findings, type Summary } from './diagnose/summary.ts';
import type { ControlLoop, Decided } from './loop.ts';
import { siteView, standbyLags } from './site/view.ts';

/** A member's role, as shown in the status. */
export type Role =
  | 'primary'
  | 'replica'
  | 'fenced'
  | 'closed'
  | 'unreachable'
  | 'reseeding'
  | 'rejoining';

/** The JSON of `GET /status`. `docs/reference/status.md` describes it. */
export function statusOf(
  name: string,
  context: Context,
  loop: ControlLoop,
  diagnose: (members: readonly MemberObservation[]) => Diagnosis,
): Record<string, unknown> {
  const observation = loop.observe();
  const { members } = observation;
  const lags = standbyLags(context, observation);
  const primary = servingPrimary(members);
  const contactMs = context.watch.lastContactMs();
  const diagnosis = diagnose(members);
  const paused = context.platform.paused();
  const { decided } = loop;
  const decision = decided === undefined ? null : shown(decided, { members, diagnosis, paused });
  return {
    name,
    acting: context.locks.leads,
    paused,
    epoch: highestRow(members)?.epoch ?? 0,
    primary: primary?.name ?? null,
    situation: decision?.situation ?? 'starting',
    decision,
    members: members.map((member) => ({
      ...statusOfMember(member, primary),
      ...diagnosis.get(member.name),
      ...(lags.has(member.name) && { lagSeconds: lags.get(member.name) }),
      lastContactMs: Math.round(contactMs.get(member.name) ?? 0),
      problem: loop.repairs.problem(member.name) ?? null,
    })),
    expectedFailoverSeconds: expectedFailoverSeconds(members, diagnosis),
    keylessTables: keylessTablesOf(members),
    site: siteView(context, observation),
    events: context.journal.events,
  };
}

/**
 * Returns the control loop's last decision for the operator's status. Adds any findings about
 * blocked writes or replication lag.
 */
function shown(decided: Decided, findings: Findings): Summary & { readonly at: string } {
  const { seconds, ...summary } = summarize(decided, findings);
  const at =
    seconds === undefined ? decided.at : new Date(Date.now() - seconds * 1000).toISOString();
  return { ...decided, ...summary, at };
}

function statusOfMember(
  member: MemberObservation,
  primary: ReachableMember | undefined,
): Record<string, unknown> {
  const { name, status, work } = member;
  const heardMs = name === primary?.name ? undefined : status?.receiver.heardMs;
  return {
    name,
    role: roleOf(member, primary),
    epoch: status?.row?.epoch ?? 0,
    promised: status?.promise?.epoch ?? 0,
    counts:
      status?.promise?.own === true && status.unsafe.length === 0 && !mayHaveForgotten(status),
    durability: status?.durability ?? null,
    serverUuid: status?.serverUuid ?? null,
    version: status?.version ?? null,
    executed: status === undefined ? null : formatGtidSet(status.executed),
    ...comparisonOf(member, primary),
    markedErrant: status?.isMarkedErrant ?? false,
    unappliedCount: status === undefined ? null : count(subtract(status.received, status.executed)),
    heardSeconds: heardMs === undefined ? null : Math.round(heardMs) / 1000,
    evidence: evidenceOf(member, primary),
    work: work ?? null,
  };
}

/** The member's missing and errant transactions, compared with the primary. */
function comparisonOf(
  member: MemberObservation,
  primary: ReachableMember | undefined,
): Record<string, unknown> {
  const { status } = member;
  if (status === undefined || primary === undefined) {
    return { missing: null, missingCount: null, errant: '' };
  }
  const missing = subtract(primary.status.executed, status.executed);
  const errant = formatGtidSet(errantOn(member, primary));
  return { missing: formatGtidSet(missing), missingCount: count(missing), errant };
}

function roleOf(member: MemberObservation, primary: ReachableMember | undefined): Role {
  const { contact, status, work } = member;
  if (contact.kind !== 'answers' || status === undefined) {
    return work === undefined ? 'unreachable' : 'reseeding';
  }
  const responding = { ...member, status };
  if (member.name === primary?.name && isOpen(responding)) return 'primary';
  if (work !== undefined) return 'rejoining';
  if (isFenced(responding)) return 'fenced';
  return status.offline || status.receiver.state === 'off' ? 'closed' : 'replica';
}

function evidenceOf(
  member: MemberObservation,
  primary: ReachableMember | undefined,
): readonly string[] {
  const { name, contact, status, stalledMs, errantMs } = member;
  const evidence = [describeContact(contact)];
  const error = (text: string): string => (text === '' ? '' : `: ${text}`);
  // Omit the receiver's state for a primary, whose receiver is off. Any receiver error dates from
  // before the promotion.
  if (status?.source === false && status.receiver.host !== '' && name !== primary?.name) {
    evidence.push(`receiver ${status.receiver.state}${error(status.receiver.error)}`);
  }
  if (status !== undefined && status.applier.error !== '') {
    evidence.push(`applier${error(status.applier.error)}`);
  }
  if (status !== undefined && mayHaveForgotten(status)) {
    evidence.push(`may lack writes that it acknowledged, which ${status.guarantor} has`);
  }
  if (stalledMs > 0) evidence.push(`commits stalled for ${Math.round(stalledMs)} ms`);
  if (errantOn(member, primary).size > 0) {
    evidence.push(`errant transactions for ${Math.round(errantMs)} ms`);
  }
  return evidence;
}

const CONTACTS = { answers: 'reachable', refused: 'connection refused', stopping: 'shutting down' };

function describeContact(contact: Contact): string {
  if (contact.kind === 'silent') {
    const { forMs, code = '' } = contact;
    return `no response for ${Math.round(forMs)} ms${code === '' ? '' : ` (${code})`}`;
  }
  return contact.kind === 'unusable' ? contact.problem : CONTACTS[contact.kind];
}
