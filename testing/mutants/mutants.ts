import type { Edit } from '../simulation/mutate.ts';
import { DURABILITY_MUTANTS } from './durability.ts';
import { GATEWAY_MUTANTS } from './gateways.ts';
import { GROUP_SYNC_MUTANTS } from './group-sync.ts';
import { HUNG_FILE_MUTANTS } from './hung-files.ts';
import { OVERLOAD_MUTANTS } from './overload.ts';
import { REWIND_MUTANTS } from './rewind.ts';
import { SITE_MUTANTS } from './sites.ts';

/**
 * A code change that removes one of the operator's safety rules. The simulation must detect the
 * change.
 */
interface Mutant {
  readonly name: string;
  /**
   * The simulation scenario that is expected to fail with this mutant. That scenario runs before
   * all others.
   */
  readonly scenario: string;
  /** The safety rule that this mutant removes. */
  readonly rule: string;
  readonly edits: readonly Edit[];
}

const editIn =
  (directory: string) =>
  (file: string, find: string, replace: string): Edit => ({
    file: `operator/${directory}/${file}.ts`,
    find,
    replace,
  });
const act = editIn('act');
const decide = editIn('decide');
const mysql = editIn('mysql');
const observe = editIn('observe');

const FENCES: readonly Mutant[] = [
  {
    name: 'fence-too-few',
    scenario: 'rewind-by-a-deposed-primary',
    rule: 'A failover fences N − A members.',
    edits: [
      decide(
        'quorum',
        'const needed = quorum(members.length);',
        'const needed = quorum(members.length) - 1;',
      ),
      act('fence', 'isForced ? 0 : context.quorum', '1'),
    ],
  },
  {
    name: 'fence-drops-relay-log',
    scenario: 'recovered-away',
    rule: 'A fence keeps what only the relay log holds: a stopped applier is started first.',
    edits: [
      mysql(
        'control',
        '    await this.startApplier(status, MAX_CRASHES_IN_FAILOVER);\n    const { host }',
        '    const { host }',
      ),
      mysql('control', '!(await this.keepsApplying(status))', 'this.name.length === 0'),
    ],
  },
  {
    name: 'fence-forgotten-at-restart',
    scenario: 'crashed',
    rule: 'A fence survives a restart: it changes the source.',
    edits: [
      mysql('control', 'if (host === FENCED_HOST) return;', 'if (host !== FENCED_HOST) return;'),
    ],
  },
  {
    name: 'fence-under-a-failing-applier',
    scenario: 'fenced-with-a-broken-applier',
    rule: 'The source is not changed while a restarted applier may still fail again.',
    edits: [
      mysql(
        'control',
        '!(await this.keepsApplying(status))',
        '!(await this.status()).applier.running',
      ),
    ],
  },
  {
    name: 'deposed-and-open',
    scenario: 'chain-without-its-primary',
    rule: 'A deposed primary that still lets clients in is closed when it is fenced.',
    edits: [
      act('fence', '  if (mayHaveWriters(member)) await closeClients(context, control);\n', ''),
    ],
  },
  {
    name: 'shown-too-early',
    scenario: 'deposed-and-open',
    rule:
      'Until the epoch row is acknowledged, replicas serve no earlier transactions that only the ' +
      'new primary had.',
    edits: [
      act('promote', 'getsUnacknowledged(status, primary.status)', 'status.executed.size < 0'),
    ],
  },
  {
    name: 'fence-not-at-all',
    scenario: 'crashed',
    rule: 'Fenced members acknowledge no writes.',
    edits: [act('fence', '  await control.fence(member.status);\n', '')],
  },
  {
    name: 'fence-without-poll',
    scenario: 'errant-donor',
    rule: 'The quorum is checked before any member is fenced.',
    edits: [
      decide(
        'quorum',
        'if (counting.length >= needed && (canTakeOver || !isPrimaryThere))',
        'if (others.length > 0)',
      ),
      act(
        'poll-quorum',
        "verdict.kind === 'too-few' && accept === undefined",
        "verdict.kind === 'too-few' && seen.length === 0",
      ),
    ],
  },
  {
    name: 'switchover-without-fences',
    scenario: 'unfenced-switchover',
    rule: 'A switchover fences like any failover.',
    edits: [
      act(
        'fence',
        'seen.map((member) => fenceMember(task, member, epoch))',
        "seen.map(async (member) => (plan.situation === 'switchover' ? member : " +
          'fenceMember(task, member, epoch)))',
      ),
    ],
  },
  {
    name: 'no-roll-forward',
    scenario: 'forgotten-promise',
    rule: 'An interrupted failover is completed.',
    edits: [
      decide(
        'roles',
        'highestPromise(members) > (highestRow(members)?.epoch ?? 0);',
        'false && highestPromise(members) > 0;',
      ),
    ],
  },
];

const EPOCHS: readonly Mutant[] = [
  {
    name: 'promise-forgotten',
    scenario: 'rewind-by-a-deposed-primary',
    rule:
      'A member that lost its promise with its data does not replicate until A + 1 others ' +
      'confirm that there is no later epoch.',
    edits: [
      act(
        'repair/rejoin',
        '  if (own.promise === undefined) await checkNoLaterEpoch(context, task);\n',
        '',
      ),
    ],
  },
  {
    name: 'no-promise',
    scenario: 'crashed',
    rule: 'A quorum promises the epoch before a promotion.',
    edits: [act('fence', '  await control.promise(epoch, undefined);\n', '')],
  },
  {
    name: 'set-before-epoch',
    scenario: 'incomparable',
    rule: 'An election compares epoch rows before GTID sets.',
    edits: [
      decide(
        'failover/election',
        'voters.filter((member) => epochOf(member) === top)',
        'voters.filter(() => top >= 0)',
      ),
    ],
  },
  {
    name: 'errant-follower-refuses',
    scenario: 'errant-follower',
    rule: 'Errant transactions on a member with the latest epoch row do not block an election.',
    edits: [
      decide(
        'failover/election',
        'complete.length > 0 ? complete : withWholeHistory(contenders)',
        'complete',
      ),
    ],
  },
  {
    name: 'not-all-contained',
    scenario: 'incomparable',
    rule: 'The elected member has all transactions of the other fenced members.',
    edits: [
      decide(
        'failover/election',
        'fenced.every((other) => contains(status.executed, everything(other)))',
        'fenced.some((other) => contains(status.executed, everything(other)))',
      ),
    ],
  },
  {
    name: 'unapplied-loses',
    scenario: 'late-appliers',
    rule: 'Relay logs are applied before a member is elected.',
    edits: [
      decide('failover/election', 'if (waiting.length > 0)', 'if (waiting.length > 9)'),
      decide(
        'failover/election',
        'return holdingBack.length > 0 ?',
        'return holdingBack.length > 9 ?',
      ),
    ],
  },
  {
    name: 'clients-before-row',
    scenario: 'crashed',
    rule: 'Clients get in only after the epoch row is acknowledged.',
    edits: [
      act(
        'promote',
        '  await recordEpoch(context, promotion);\n',
        '  await control.openAsPrimary();\n  await recordEpoch(context, promotion);\n',
      ),
    ],
  },
  {
    name: 'row-unacknowledged',
    scenario: 'replay-acks',
    rule: 'Commits wait for acknowledgments before the epoch row is written.',
    edits: [mysql('control', ',\n        GLOBAL rpl_semi_sync_source_enabled = ON`', '`')],
  },
];

const LOCKS: readonly Mutant[] = [
  {
    name: 'no-locks',
    scenario: 'half-open-lock',
    rule: 'Every command runs in the session that holds the lock.',
    edits: [mysql('locks/member-lock', "row?.['got'] === 1", "row?.['got'] !== undefined")],
  },
  {
    name: 'no-quorum-of-locks',
    scenario: 'half-open-lock',
    rule: 'An operator acts only while it holds N − A locks.',
    edits: [
      mysql(
        'locks/locks',
        'return this.all.filter(({ held }) => held).length >= this.#needed;',
        'return this.all.some(({ held }) => held);',
      ),
    ],
  },
  {
    name: 'sleeper-keeps-locks',
    scenario: 'sleepy-operator',
    rule: 'The Lease holder kills the sessions in which another operator holds locks.',
    edits: [mysql('locks/member-lock', 'if (id > 0 && id !== this.#session?.id)', 'if (id < 0)')],
  },
  {
    name: 'clone-unnoticed',
    scenario: 'clone-outlives-operator-kill',
    rule: "An operator leaves a member alone while another operator's CLONE runs.",
    edits: [mysql('locks/member-lock', "Number(row['cloner'] ?? 0)", '0')],
  },
  {
    name: 'kill-without-lease',
    scenario: 'sleepy-operator',
    rule: "Only the Lease holder kills another operator's sessions.",
    edits: [
      mysql(
        'locks/locks',
        'await platform.mayTakeLocks()',
        '(await platform.mayTakeLocks()) || true',
      ),
    ],
  },
];

const DEMOTIONS: readonly Mutant[] = [
  {
    name: 'source-off-first',
    scenario: 'last-epoch-lost',
    rule: 'Demotion disconnects clients before it disables semisynchronous replication.',
    edits: [
      act(
        'demote',
        '  const { name } = control;\n',
        '  const { name } = control;\n  await control.run(STOP_BEING_SOURCE);\n',
      ),
    ],
  },
  {
    name: 'open-before-compare',
    scenario: 'last-epoch-lost',
    rule: "A rejoining member serves no reads until its GTIDs are compared with the primary's.",
    edits: [
      act(
        'repair/rejoin',
        '  signal.throwIfAborted();\n  const reseeding',
        '  await control.openAsReplica();\n  const reseeding',
      ),
    ],
  },
  {
    name: 'half-promoted-never-follow',
    scenario: 'hand-over-beside-a-cut',
    rule: 'Half-promoted members, and a primary that hands over, are demoted and follow.',
    edits: [
      decide(
        'failover/followers',
        'keepsRelayLog(member.status, primary.address) && contains(',
        '!needsDemotion(member.status) && keepsRelayLog(member.status, primary.address) && contains(',
      ),
    ],
  },
];

const WIPES: readonly Mutant[] = [
  {
    name: 'wipe-without-copies',
    scenario: 'last-copy-wiped',
    rule: 'A member is wiped only if enough other members have all transactions.',
    edits: [decide('repair/wipe', 'if (copies.length >= needed)', 'if (copies.length >= 0)')],
  },
  {
    name: 'wipe-while-receiving',
    scenario: 'acknowledges-between-verdict-and-wipe',
    rule: 'A member receives no transactions between the decision to wipe it and the wipe.',
    edits: [
      act(
        'repair/rejoin',
        'stopReceiver();\n  const isItsSource',
        'startReceiver();\n  const isItsSource',
      ),
    ],
  },
  {
    name: 'wipe-without-restart',
    scenario: 'errant-through-a-chain',
    rule: 'Before a wipe the member is restarted, so that its last binlog is kept.',
    edits: [act('repair/reseed', 'logged.size === 0 ||', 'logged.size >= 0 ||')],
  },
  {
    name: 'wipes-side-by-side',
    scenario: 'copy-on-the-way-out',
    rule: "Two concurrent wipes never count on each other's copy of the data.",
    edits: [
      { file: 'operator/assemble.ts', find: 'wiping: pLimit(1)', replace: 'wiping: pLimit(3)' },
    ],
  },
  {
    name: 'given-up-copies',
    scenario: 'copy-on-the-way-out',
    rule: 'A member that is marked for wiping does not count as a copy.',
    edits: [decide('repair/wipe', '!status.isGivenUp && ', '')],
  },
  {
    name: 'errant-donor',
    scenario: 'errant-through-a-chain',
    rule: 'A CLONE donor has no transaction that the primary lacks.',
    edits: [decide('repair/donor', '!isErrant &&', '')],
  },
  {
    name: 'wiped-counts-at-once',
    scenario: 'wiped-with-the-only-copy',
    rule: 'A wiped member counts toward a quorum only after it has caught up.',
    edits: [
      act(
        'repair/rejoin',
        '  await countingCrash(control,',
        '  await controlOf(context, member).promise(Math.max(own.row?.epoch ?? 1, ' +
          'own.promise?.epoch ?? 1), own.serverUuid);\n' +
          '  await countingCrash(control,',
      ),
    ],
  },
];

const LAST_COPY: readonly Mutant[] = [
  {
    name: 'last-copy-unnoted',
    scenario: 'last-epoch-lost',
    rule: 'The only member with data first records that it is the last copy.',
    edits: [
      act(
        'demote',
        'control.promiseAsLastCopy(epochAfterLoss(context.watch.known()))',
        'control.promise(epochAfterLoss(context.watch.known()), undefined)',
      ),
    ],
  },
  {
    name: 'writes-beside-the-last-copy',
    scenario: 'last-epoch-lost',
    rule: 'The last member with data takes no writes while it is copied.',
    edits: [
      decide(
        'decide',
        'if (lastCopy !== undefined) return lastCopy;',
        'if (lastCopy !== undefined && from.length === 0) return lastCopy;',
      ),
    ],
  },
];

const TRUST: readonly Mutant[] = [
  {
    name: 'settings-unseen',
    scenario: 'recovered-away-by-setting',
    rule: 'A member with unsafe durability settings does not count toward a quorum.',
    edits: [decide('quorum', ' && status.unsafe.length === 0 &&', ' &&')],
  },
  {
    name: 'mark-unseen',
    scenario: 'recovered-away-by-setting',
    rule: 'An empty cluster is bootstrapped only if all members respond and it was never initialized.',
    edits: [
      decide(
        'decide',
        'if (missing.length > 0 || first === undefined)',
        'if (first === undefined)',
      ),
      decide('decide', 'if (!initialized || wasBegun)', 'if (there.length > 0)'),
      act(
        'first-start',
        'platform.members.map(',
        "context.watch.known().filter(({ contact }) => contact.kind === 'answers').map(",
      ),
    ],
  },
  {
    name: 'receivers-stay-stopped',
    scenario: 'last-copy-wiped',
    rule: 'A member with a broken applier goes on receiving while its re-seed must wait.',
    edits: [
      act(
        'repair/rejoin',
        'isItsSource ? control.startReceiver()',
        'isItsSource ? Promise.resolve()',
      ),
    ],
  },
  {
    name: 'broken-member-never-repointed',
    scenario: 'two-broken-appliers',
    rule: 'A member with a broken applier and a redundant relay log follows the new primary.',
    edits: [decide('repair/wipe', 'contains(primarySet, data) &&', 'data.size < 0 &&')],
  },
];

const OLD_COMMITS: readonly Mutant[] = [
  {
    name: 'rollback-follows-a-deposed-primary',
    scenario: 'rollback-beside-a-deposed-primary',
    rule: 'To roll a transaction back, a member never follows one that may have hung commits.',
    edits: [act('repair/half-received', '!needsDemotion(one.status) && ', '')],
  },
  {
    name: 'promotion-marks-no-errant',
    scenario: 'errant-after-promotion',
    rule: 'An errant member that follows a new primary is marked, and cannot be elected.',
    edits: [act('promote', 'await control.markErrant(now);', 'await Promise.resolve();')],
  },
  {
    name: 'repair-marks-no-errant',
    scenario: 'errant-after-repair',
    rule: 'An errant member that waits for its re-seed is marked, and cannot be elected.',
    edits: [
      act('repair/rejoin', 'await control.markErrant(own);', ''),
      act('repair/rejoin', 'await controlOf(context, member).markErrant(status);', ';'),
    ],
  },
  {
    name: 'unmarked-errant-wins',
    scenario: 'errant-through-a-chain',
    rule: 'A member with transactions that the writer of its epoch row lacks is not elected.',
    edits: [decide('failover/election', 'return isErrant ?', 'return false ?')],
  },
  {
    name: 'copy-of-an-errant-wins',
    scenario: 'chain-without-its-primary',
    rule: 'A member that has all transactions of an errant member is not elected.',
    edits: [decide('failover/election', '!isEligible(other) &&', 'false &&')],
  },
  {
    name: 'inspects-half-open',
    scenario: 'half-open-inspection',
    rule: 'An inspection does not wait for a connection from before a power cut.',
    edits: [observe('inspector', 'this.#connectedAt < time', 'false')],
  },
  {
    name: 'hung-row-stays-hidden',
    scenario: 'row-on-the-errant-alone',
    rule: 'Before an errant member blocks an election, the others complete their hung commits.',
    edits: [act('elect', 'writers.length === 0 ||', 'writers.length >= 0 ||')],
  },
  {
    name: 'clone-without-room',
    scenario: 'no-room-for-a-clone',
    rule: 'A member is erased only if the clone fits on its disk.',
    edits: [act('repair/check-clone', 'missing <= 0', 'missing <= Infinity')],
  },
];

const BYPASSES: readonly Mutant[] = [
  {
    name: 'unlogged-wiped',
    scenario: 'unlogged-a-moment-ago',
    rule: 'A member with unlogged data is not re-seeded.',
    edits: [act('repair/reseed', 'if (held !== undefined)', "if (held === '')")],
  },
  {
    name: 'unlogged-unrecorded',
    scenario: 'unlogged-and-errant',
    rule: 'A replication bypass is recorded before a restart of mysqld erases the evidence.',
    edits: [
      decide('repair/integrity', 'return mark === undefined ? []', 'return mark !== null ? []'),
      observe('inspector', 'bypass ?? before?.bypass', 'bypass'),
    ],
  },
  {
    name: 'wipe-without-inspection',
    scenario: 'unlogged-a-moment-ago',
    rule: 'A member is inspected right before its re-seed.',
    edits: [
      act(
        'repair/hold',
        'own = await holdIfNeeded(context, member)',
        'own = await controlOf(context, member).status()',
      ),
    ],
  },
  {
    name: 'purged-counts-as-saved',
    scenario: 'declared-on-a-replica',
    rule: 'Errant transactions that are in no binlog are not saved.',
    edits: [act('repair/hold', 'unsaved.size > 0', 'unsaved.size < 0')],
  },
  {
    name: 'declared-gtids-stay',
    scenario: 'dump-kept',
    rule: "Replicas get the GTIDs that were added to the primary's.",
    edits: [decide('repair/integrity', 'primary.status).size === 0', 'primary.status).size >= 0')],
  },
  {
    name: 'kept-only-once',
    scenario: 'kept-and-emptied',
    rule: 'An empty member gets unlogged data that was kept earlier.',
    edits: [decide('repair/unlogged', "generation !== '' &&", "primary.mark.state === 'keep' &&")],
  },
  {
    name: 'reset-unseen',
    scenario: 'reset-primary-unwatched',
    rule: 'A member whose GTID set was reset gives up its data.',
    edits: [mysql('status/gap', 'if (isReset)', 'if (isReset && filters > 0)')],
  },
  {
    name: 'reset-hidden-by-commits',
    scenario: 'reset-primary-and-commits',
    rule: 'A primary whose GTID set shrinks gives up its data, whatever it has committed since.',
    edits: [mysql('status/gap', 'after.wroteSinceStart &&', 'after.isGivenUp &&')],
  },
];

/** All mutants, one per safety rule. */
export const MUTANTS: readonly Mutant[] = [
  ...FENCES,
  ...EPOCHS,
  ...LOCKS,
  ...DEMOTIONS,
  ...GATEWAY_MUTANTS,
  ...SITE_MUTANTS,
  ...OVERLOAD_MUTANTS,
  ...HUNG_FILE_MUTANTS,
  ...REWIND_MUTANTS,
  ...DURABILITY_MUTANTS,
  ...WIPES,
  ...LAST_COPY,
  ...TRUST,
  ...OLD_COMMITS,
  ...GROUP_SYNC_MUTANTS,
  ...BYPASSES,
];
