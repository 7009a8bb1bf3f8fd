import { weighted, type Random } from '../../drills/random.ts';
import { N } from '../simulation/environment/network.ts';
import { keyOf, type Command } from './commands.ts';
import type { View } from './view.ts';

type Kind = Command['kind'];

const GOOD: readonly Kind[] = weighted([
  ['write', 9],
  ['stop-receiver', 2],
  ['start-receiver', 3],
  ['stop-replica', 1],
  ['start-replica', 3],
  ['change-source', 5],
  ['fence', 2],
  ['kill', 2],
  ['restart', 1],
  ['freeze', 1],
  ['promote', 3],
  ['demote', 2],
  ['clone', 1],
  ['promise', 1],
  ['open-to-readers', 2],
  ['close', 1],
]);

/** The command kinds, each repeated according to its weight. `bad` adds those that destroy data. */
export const KINDS: Readonly<Record<'good' | 'bad', readonly Kind[]>> = {
  good: GOOD,
  bad: [
    ...GOOD,
    ...weighted<Kind>([
      ['purge', 2],
      ['wipe', 2],
      ['break-applier', 2],
      ['stop-receiver', 3],
    ]),
  ],
};

/**
 * Lists of commands that put the cluster into a damaged state. With `--bad`, each random sequence
 * begins with one of these lists. Consecutive seeds use the lists in turn.
 */
const BEGINNINGS: readonly (readonly Command[])[] = [
  [
    { kind: 'stop-receiver', member: 1 },
    { kind: 'stop-receiver', member: 2 },
    { kind: 'write', member: 0, key: 'hung-0' },
  ],
  [
    { kind: 'stop-replica', member: 2 },
    { kind: 'write', member: 0, key: 'purged-0' },
    { kind: 'purge', member: 0 },
  ],
  [
    { kind: 'purge', member: 0 },
    { kind: 'wipe', member: 1 },
    { kind: 'wipe', member: 2 },
    { kind: 'write', member: 0, key: 'hung-0' },
  ],
  [
    { kind: 'break-applier', member: 1 },
    { kind: 'write', member: 0, key: 'k1-0' },
    { kind: 'write', member: 0, key: 'k2-0' },
    ...Array.from({ length: 3 }, () => ({ kind: 'fence', member: 1 }) as const),
  ],
  [
    { kind: 'write', member: 0, key: 'own-0' },
    { kind: 'wipe', member: 0 },
    { kind: 'change-source', member: 0, of: 1 },
  ],
];

/** The inputs for choosing the next command. */
interface Moment {
  readonly states: keyof typeof KINDS;
  readonly seed: number;
  /** The command's position in the sequence, starting at 1. */
  readonly number: number;
  readonly views: readonly View[];
}

/** Chooses a random command that is valid in the members' current state. */
export function nextCommand(random: Random, { states, seed, number, views }: Moment): Command {
  const first = states === 'bad' ? BEGINNINGS[seed % BEGINNINGS.length]?.[number - 1] : undefined;
  if (first !== undefined) return first;
  for (;;) {
    const command = anyCommand(random, number, views, KINDS[states]);
    if (makesSense(command, views)) return command;
  }
}

function anyCommand(
  random: Random,
  number: number,
  views: readonly View[],
  kinds: readonly Kind[],
): Command {
  const member = random.whole(0, N - 1);
  const other = (member + random.whole(1, N - 1)) % N;
  const primary = views.findIndex((view) => view.open);
  const at = primary >= 0 && random.chance(0.8) ? primary : member;
  const kind = random.pick(kinds);
  switch (kind) {
    case 'write':
      return { kind, member: at, key: keyOf(number, at) };
    case 'freeze':
      return { kind, member, at, key: keyOf(number, at) };
    case 'change-source':
      return { kind, member, of: at === member ? other : at };
    case 'clone':
      return { kind, member, of: other };
    case 'promote':
    case 'promise':
      return { kind, member, epoch: number + 1 };
    case 'stop-receiver':
    case 'start-receiver':
    case 'stop-replica':
    case 'start-replica':
    case 'fence':
    case 'kill':
    case 'restart':
    case 'demote':
    case 'open-to-readers':
    case 'close':
    case 'purge':
    case 'wipe':
    case 'break-applier':
      return { kind, member };
  }
  return kind satisfies never;
}

/**
 * Whether the operator or a fault could cause this command now. The model covers only such cases.
 */
function makesSense(command: Command, views: readonly View[]): boolean {
  const { kind, member } = command;
  const view = views[member];
  if (view === undefined) return false;
  const name = `mysql-${member}`;
  const isFollowed = views.some(({ isReceiving, source }) => isReceiving && source === name);
  if (kind === 'start-receiver' || kind === 'start-replica')
    return view.closed && view.source.startsWith('mysql-') && view.source !== name;
  if (kind === 'change-source') return !view.isSource;
  // Do not promote a wiped member, because it lacks the table that the test writes to. A missing
  // epoch row identifies such a member.
  if (kind === 'promote') return view.hasRow && !view.isReceiving && !view.hasBacklog;
  // The recipient must be read-only and have no replicas, and the donor must have no commit
  // awaiting acknowledgment. Otherwise CLONE fails or hangs.
  if (kind === 'clone') return view.closed && !isFollowed && views[command.of]?.waiting === 0;
  // Purging rotates the binary log, which is impossible while a commit waits for a replica's
  // acknowledgment.
  if (kind === 'purge') return view.waiting === 0 && view.text !== 'down';
  return kind !== 'break-applier' || (view.closed && view.hasRow);
}
