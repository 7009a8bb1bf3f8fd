import type { Handler, ModelMember, Mysqld } from '../model.ts';
import { Violation } from '../violation.ts';
import { OK } from './protocol.ts';
import { describe, type Transaction } from './transaction.ts';

/*
 * Simulates common/servers/mysql/rewind.sh, which removes unreplicated transactions from a crashed
 * primary's binary log. The real operator code decides where to truncate.
 */

const WAIT_MS = { command: 5000, outage: 1000, partition: 600_000 };
const POLL_MS = 200;
const STEP_MS = [1, 60] as const;
const KILL_MS = [1, 1000] as const;
/**
 * When a failed primary asks the operator where to truncate its binary log, the first request lists
 * this many of the log's last transactions. rewind.sh lists more. The low number tests the case in
 * which the operator asks for a longer list.
 */
const LISTED = 2;
/** The simulated sizes of a transaction and of its GTID event in the binary log. */
const BYTES = 200;
const GTID_BYTES = 69;

/** Models the user variables that carry the members' rewind requests and the operator's command. */
const requests = new WeakMap<Mysqld, Map<ModelMember, string>>();
const commands = new WeakMap<object, string>();

export const listRequests: Handler = (mysqld, _, { done }) =>
  done({ rows: [...(requests.get(mysqld)?.values() ?? [])].map((request) => ({ request })) });

export const setCommand: Handler = (_, session, { values, done }) => {
  commands.set(session, String(values[0]));
  done(OK);
};

export const requestKill: Handler = ({ member, system, process }, _, { done }) => {
  done(OK);
  if (!member.rewinds) return;
  const kill = (): void => {
    member.disk.isKillRequested = true;
    member.end('process');
  };
  member.whenDisk(() => system.timeline.after(system.random.between(...KILL_MS), kill, process));
};

const hex = (value: number, bytes: number): string =>
  (
    value
      .toString(16)
      .padStart(bytes * 2, '0')
      .match(/../g) ?? []
  )
    .toReversed()
    .join('');

const BEGIN = `${hex(0, 4)}02${hex(1, 4)}${hex(38, 4)}${hex(0, 20)}424547494e`;

/** Encodes a transaction for a rewind request: its offset, GTID event and Query event. */
function listed({ uuid, number }: Transaction, offset: number): string {
  const header = `${hex(0, 4)}21${hex(1, 4)}${hex(GTID_BYTES, 4)}${hex(offset + GTID_BYTES, 6)}`;
  const body = `00${uuid.replaceAll('-', '')}${hex(number, 8)}${hex(0, 24)}${hex(BYTES, 1)}`;
  return `${offset}:${header}${body}${BEGIN},`;
}

function isLagging({ member, replication, superReadOnly, system }: Mysqld): boolean {
  const { receiver, applier } = replication;
  const [applying] = applier.running || applier.error !== '' ? member.disk.relay : [];
  if (!superReadOnly || receiver !== 'off' || applying === undefined) return false;
  return system.timeline.now - applying.loggedAt >= WAIT_MS.command;
}

/**
 * One simulated run of rewind.sh, which truncates a crashed primary's binary log before mysqld
 * restarts.
 */
export class Rewind {
  readonly #member: ModelMember;
  readonly #done: () => void;
  readonly #wasRequested: boolean;
  #isOver = false;

  /** @param done called once when the rewind ends, even if it is interrupted */
  constructor(member: ModelMember, done: () => void) {
    this.#member = member;
    this.#done = done;
    this.#wasRequested = member.disk.isKillRequested;
    member.disk.isKillRequested = false;
  }

  static isNeeded({ disk, rewinds }: ModelMember): boolean {
    const last = disk.log.length > Math.max(disk.lastLogFrom, disk.purgedUntil) && disk.log.at(-1);
    const isOwn = last !== false && last?.uuid.slice(0, 8) === disk.uuid.slice(0, 8);
    return rewinds && disk.awaitsRecovery && isOwn;
  }

  start(most = LISTED): void {
    const { name, disk, system } = this.#member;
    const { log, uuid } = disk;
    const from = Math.max(disk.lastLogFrom, disk.purgedUntil, log.length - most);
    const list = log.slice(from).map((one, index) => listed(one, (from + index) * BYTES));
    const askedAt = system.timeline.now;
    const id = `${name}-${askedAt}`;
    const request = `${id} ${name} ${uuid} ${log.length * BYTES} ${most} ${list.join('')}`;
    let since = askedAt;
    const poll = (): void => {
      const { now } = system.timeline;
      const peers = this.#send(request);
      const words = peers
        .map(({ lockHolder }) => lockHolder && commands.get(lockHolder)?.split(' '))
        .find((one) => one?.[0] === id);
      const command = words?.at(-1);
      if (command === 'more') return this.start(most * 8);
      if (command !== undefined)
        return this.#obey(Number(command) / BYTES, words?.[1] === 'reusable');
      if (peers.filter(isLagging).length === system.members.length - 1) return this.end();
      if (this.#wasRequested && peers.length === 0 && now - askedAt < WAIT_MS.partition)
        since = now;
      const isOutage = !this.#wasRequested && peers.length < system.members.length - 1;
      if (now - since > (isOutage ? WAIT_MS.outage : WAIT_MS.command)) return this.end();
      this.#after(POLL_MS, poll);
    };
    this.#after(POLL_MS, poll);
  }

  /** Ends the rewind, even if it has not completed all steps. */
  end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    for (const { mysqld } of this.#member.system.members)
      if (mysqld !== undefined) requests.get(mysqld)?.delete(this.#member);
    this.#done();
  }

  /**
   * Posts the rewind request on every reachable member, where the operator reads it.
   * @returns the servers that received it
   */
  #send(request: string): readonly Mysqld[] {
    const { system, index } = this.#member;
    const peers = system.members.flatMap((one) =>
      one.reachable(index, 0) ? (one.mysqld ?? []) : [],
    );
    for (const peer of peers)
      requests.set(
        peer,
        (requests.get(peer) ?? new Map<ModelMember, string>()).set(this.#member, request),
      );
    return peers;
  }

  #after(ms: number, call: () => void): void {
    this.#member.system.timeline.after(ms, () => {
      if (!this.#isOver) call();
    });
  }

  #obey(index: number, isReusable = false): void {
    if (Number.isNaN(index)) return this.end();
    const { disk } = this.#member;
    const spare = { uuid: disk.uuid, dropped: disk.log.slice(index) };
    const steps = [saveTail, renewUuid, truncate];
    const next = (): void => {
      const step = steps.shift();
      if (step === undefined) return this.end();
      step(this.#member, index);
      if (steps.length === 0 && isReusable) {
        disk.spare = spare;
        checkSpare(this.#member);
      }
      this.#after(this.#member.system.random.between(...STEP_MS), next);
    };
    next();
  }
}

function saveTail({ disk, saved }: ModelMember, index: number): void {
  for (const transaction of disk.log.slice(index)) saved.add(transaction);
}

function renewUuid(member: ModelMember): void {
  const { disk } = member;
  checkSpare(member);
  if (disk.spare === undefined) disk.newUuids += 1;
  disk.uuid =
    disk.spare?.uuid ?? disk.uuid.replace(/(?<=-)\d{4}/, String(disk.newUuids).padStart(4, '0'));
  disk.spare = undefined;
}

function checkSpare({ name, disk, bit }: ModelMember): void {
  const shared = disk.spare?.dropped.find(
    ({ holders, wasReplicated }) => wasReplicated === true || (holders & ~bit) !== 0,
  );
  if (shared !== undefined)
    throw new Violation(
      'no GTID is used twice',
      `${name} may reuse the GTID of ${describe(shared)}, which has reached another member`,
    );
}

/**
 * Truncates the binary log. A truncated transaction is rolled back if InnoDB had not committed it
 * yet. Otherwise, its changes remain in the data, and its GTID counts as purged.
 */
function truncate(member: ModelMember, index: number): void {
  const { disk, system, name, bit } = member;
  const tail = disk.log.splice(index);
  system.history?.note(name, `is rewound: drops ${tail.map(describe).join(', ')}`);
  for (const transaction of tail) {
    checkCut(member, transaction);
    if (disk.content.has(transaction)) disk.purged = disk.purged.with(transaction);
    else transaction.holders &= ~bit;
  }
}

function checkCut({ name, disk, saved, system }: ModelMember, transaction: Transaction): void {
  const cuts = `${name} cuts ${describe(transaction)}`;
  if (transaction.kept && !system.checks.lossAccepted)
    throw new Violation('no acknowledged write is lost', `${cuts}, which a client has seen`);
  if (!saved.has(transaction))
    throw new Violation('errant transactions are saved', `${cuts}, which is not saved`);
  if (transaction.uuid === disk.uuid)
    throw new Violation(
      'no GTID is used twice',
      `${cuts}, and its next commit would get that GTID`,
    );
  if (!disk.awaitsRecovery)
    throw new Violation('only a crashed log is cut', `${cuts} from a log that mysqld has closed`);
}
