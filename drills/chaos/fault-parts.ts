import type { DiskRule } from '../harness/disk-faults.ts';

/*
 * The parts that a generated fault consists of. They name members by their roles at the start of the
 * round, so that a round can be repeated whichever member is the primary.
 */

export const MEMBERS = ['primary', 'replica-a', 'replica-b'] as const;
export const GATEWAYS = ['gateway-0', 'gateway-1'] as const;
/** Only a run with two sites has one. */
export const READER = 'reader-0';

export type Member = (typeof MEMBERS)[number];
export type Role =
  | Member
  | `${Member}-sync`
  | (typeof GATEWAYS)[number]
  | 'operator'
  | typeof READER;

export const proxyOf = (member: Member): Role => `${member}-sync`;

export const ROLES: readonly Role[] = [
  ...MEMBERS,
  ...MEMBERS.map(proxyOf),
  ...GATEWAYS,
  'operator',
];

/** Which packets a cut drops, as seen from its victims. */
export type Direction = 'both ways' | 'inbound' | 'outbound';

export interface DiskPart {
  readonly kind: 'disk hang' | 'slow disk' | 'disk error';
  readonly victims: readonly Member[];
  readonly rule: Omit<DiskRule, 'member'>;
}

export type Part =
  | { readonly kind: 'kill' | 'pause'; readonly victims: readonly Role[] }
  | { readonly kind: 'cut'; readonly victims: readonly Role[]; readonly direction: Direction }
  | DiskPart
  | { readonly kind: 're-seed'; readonly victims: readonly [Member] }
  | { readonly kind: 'switchover' | 'site switch' | 'link reset' }
  | { readonly kind: 'link cut'; readonly direction: Direction };

/** A fault whose parts begin one after another, and end together. */
export interface GeneratedFault {
  readonly parts: readonly Part[];
  /** The delay between the starts of two parts. */
  readonly staggerMs: number;
  /** The minimum time from the start of the last part to the end of all. */
  readonly forMs: number;
  /** Whether the SQL writers queue behind a periodic `TRUNCATE`. */
  readonly isTruncating: boolean;
}

/** Describes a part in a few words. @param nameOf replaces a role with the name of its process */
export function describePart(part: Part, nameOf: (role: Role) => string = String): string {
  if (part.kind === 'link cut') return `link cut (${part.direction})`;
  if (!('victims' in part)) return part.kind;
  const victims = part.victims.map(nameOf).join(' + ');
  if (part.kind === 'cut') return `cut ${victims} (${part.direction})`;
  if (!('rule' in part)) return `${part.kind} ${victims}`;
  const {
    operations = ['all operations'],
    files = ['all files'],
    programs,
    delayMs,
    error,
  } = part.rule;
  const details = [
    `${operations.join(', ')} on ${files.join(', ')}`,
    ...(programs === undefined ? [] : [`only in ${programs.join(', ')}`]),
    ...(part.kind === 'slow disk' ? [`${delayMs} ms each`] : []),
    ...(error === undefined ? [] : [error]),
  ];
  return `${part.kind} on ${victims} (${details.join('; ')})`;
}
