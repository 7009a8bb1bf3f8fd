import { FILE_KINDS, FILE_OPERATIONS } from '../harness/disk-faults.ts';
import { weighted, type Random } from '../random.ts';
import {
  GATEWAYS,
  proxyOf,
  ROLES,
  type DiskPart,
  type GeneratedFault,
  type Member,
  type Part,
  type Role,
} from './fault-parts.ts';
import { randomDuration } from './schedule.ts';

/** The faults that this machine can inject, besides signals. */
export interface Abilities {
  readonly cuts: boolean;
  readonly diskFaults: boolean;
}

const REPLICAS = ['replica-a', 'replica-b'] as const;

const anyMember = (random: Random): Member =>
  random.chance(0.7) ? 'primary' : random.pick(REPLICAS);

/** Picks a subset that is neither empty nor complete. */
function someOf<T>(random: Random, all: readonly T[], probability: number): readonly T[] {
  for (;;) {
    const some = all.filter(() => random.chance(probability));
    if (some.length > 0 && some.length < all.length) return some;
  }
}

/** Picks a zone, a single process, or an arbitrary set. */
function anyProcesses(random: Random): readonly Role[] {
  const member = anyMember(random);
  const zone = [member, proxyOf(member), random.pick(GATEWAYS)];
  return random.pick(
    weighted<readonly Role[]>([
      [zone, 4],
      [[...zone, 'operator'], 1],
      [[member], 1],
      [[random.pick(ROLES)], 1],
      [someOf(random, ROLES, random.between(0.2, 0.7)), 3],
    ]),
  );
}

function anyDiskFault(random: Random, kind: DiskPart['kind']): DiskPart {
  const rule: DiskPart['rule'] = {
    ...(random.chance(0.7) && { operations: someOf(random, FILE_OPERATIONS, 0.5) }),
    ...(random.chance(0.7) && { files: someOf(random, FILE_KINDS, 0.4) }),
    ...(kind === 'disk hang' && { delayMs: Infinity }),
    ...(kind === 'slow disk' && { delayMs: randomDuration(random, 20, 6000) }),
    ...(kind === 'disk error' && { error: random.pick(['EIO', 'ENOSPC'] as const) }),
  };
  if (random.chance(0.25) && kind !== 'disk error') return { kind, victims: REPLICAS, rule };
  const member = anyMember(random);
  if (member === 'primary' || random.chance(0.7)) return { kind, victims: [member], rule };
  // A sync proxy uses only the relay log.
  return {
    kind,
    victims: [member],
    rule: { ...rule, files: ['relay log'], programs: ['sync proxy'] },
  };
}

function anyFailure(random: Random, { cuts, diskFaults }: Abilities): Part {
  const kind = random.pick(
    weighted([
      ['kill', 2],
      ['pause', 2],
      ['cut', cuts ? 5 : 0],
      ['disk hang', diskFaults ? 3 : 0],
      ['slow disk', diskFaults ? 2 : 0],
      ['disk error', diskFaults ? 1 : 0],
    ] as const),
  );
  if (kind === 'kill' || kind === 'pause') return { kind, victims: anyProcesses(random) };
  if (kind !== 'cut') return anyDiskFault(random, kind);
  const direction = random.pick(['both ways', 'both ways', 'inbound', 'outbound'] as const);
  return { kind, victims: anyProcesses(random), direction };
}

function anyParts(random: Random, abilities: Abilities): readonly Part[] {
  const parts = [anyFailure(random, abilities)];
  if (random.chance(0.2)) parts.push(anyFailure(random, abilities));
  if (random.chance(0.75)) return parts;
  const command: Part = random.chance(0.7)
    ? { kind: 'switchover' }
    : { kind: 're-seed', victims: [random.pick(REPLICAS)] };
  return parts.toSpliced(random.whole(0, 1), 0, command);
}

/**
 * Generates one or two failures, and sometimes an administrator's command. At most one part can
 * destroy a member's data, because an acknowledged write may be on only two members.
 */
export function generateFault(random: Random, abilities: Abilities): GeneratedFault {
  for (;;) {
    const parts = anyParts(random, abilities);
    if (parts.filter(({ kind }) => kind === 'disk error' || kind === 're-seed').length > 1)
      continue;
    // The clients' tables fit into the buffer pool. Only DDL makes them wait for those files.
    const isTruncating = random.chance(parts.some((part) => 'rule' in part) ? 0.5 : 0.1);
    return {
      parts,
      staggerMs: randomDuration(random, 10, 2000),
      forMs: randomDuration(random, 1000, 10_000),
      isTruncating,
    };
  }
}
