import { HOST, type Way } from '../environment/network.ts';
import type { ModelMember, Mysqld, Handler, Copy } from '../model.ts';
import { Violation } from '../violation.ts';
import { checkUnloggedStays } from './bypass.ts';
import { clonedDisk } from './disk.ts';
import { checkRoom } from './full-disk.ts';
import { type Done, type Outcome, type ServerSession, ModelError, OK } from './protocol.ts';

/** How long it takes to copy all files, ms. */
const FILES_MS = [300, 3000] as const;
/** The interval at which a recipient tries to reconnect to a lost donor. */
const RETRY_MS = 5000;
/** net_read_timeout: the connection counts as lost after this long without data from the donor. */
const SILENT_MS = 30_000;

const TOO_MANY = 'Too many concurrent clone operations. Maximum allowed - 1.';
const donorError = (message: string): Outcome => ({
  errno: 3862,
  message: `Clone Donor Error: ${message}`,
});

export const takeCloneLock: Handler = (mysqld, session, { done }) => {
  mysqld.cloner ??= { session, isStale: false };
  done(OK);
};

export const releaseCloneLock: Handler = (mysqld, session, { done }) => {
  if (mysqld.cloner?.session === session) mysqld.cloner = undefined;
  done(OK);
};

/**
 * Whether a session has the lock for a state-changing statement. CLONE needs the clone lock, with
 * no change by another operator since that was taken. Any other statement needs the member's lock,
 * and no CLONE may be running.
 */
export function mayChange(mysqld: Mysqld, session: ServerSession, sql: string): boolean {
  const { cloner, lockHolder, receivesCopy } = mysqld;
  if (sql.startsWith('CLONE ')) return cloner?.session === session && !cloner.isStale;
  if (cloner !== undefined && cloner.session.peer !== session.peer) cloner.isStale = true;
  return lockHolder === session && receivesCopy === undefined;
}

/**
 * Models how the operator tests a donor: with a CLONE into an invalid directory. That CLONE always
 * fails without deleting data, and its error shows whether the donor is available. The errors were
 * verified on MySQL 9.7.4.
 */
export const trialClone: Handler = ({ member, system, receivesCopy }, _, { values, done }) => {
  const from = system.members.find(
    (one) => system.addresses[one.index]?.host === values[1],
  )?.mysqld;
  if (receivesCopy !== undefined) done({ errno: 3634, message: TOO_MANY });
  else if (!from || from.stopping || system.network.isCut(member.index, from.member.index))
    done(donorError('Connect failed'));
  else if (from.givesCopy !== undefined) done(donorError(`3634 : ${TOO_MANY}`));
  else done({ errno: 1006, message: "Can't create database" });
};

/** The host through which a recipient reaches its donor. */
const hostOf = (donor: ModelMember, recipient: ModelMember): number =>
  donor.system === recipient.system ? donor.index : HOST.peer;

/** Models CLONE: deletes all data, copies the donor's data, and exits mysqld. */
export const clone: Handler = (mysqld, session, { values, done }) => {
  const { member, system } = mysqld;
  const isFromPeer = values[0] === system.link?.site.peer?.host;
  const donor = isFromPeer
    ? system.link?.primary?.member
    : system.members.find((one) => system.addresses[one.index]?.host === values[0]);
  if (donor === undefined && isFromPeer) return done(donorError('Connect failed'));
  if (donor === undefined)
    throw new ModelError(`CLONE from ${String(values[0])}: there is no such member.`);
  const from = donor.mysqld;
  if (mysqld.superReadOnly)
    done({ errno: 1290, message: 'The MySQL server is running with the --super-read-only option' });
  else if (mysqld.receivesCopy !== undefined) done({ errno: 3634, message: TOO_MANY });
  else if (
    from === undefined ||
    from.stopping ||
    system.network.isCut(member.index, hostOf(donor, member))
  )
    done(donorError('Connect failed'));
  else {
    if (member.version !== donor.version)
      throw new Violation(
        'no clone across MySQL series',
        `${member.name} (${member.version}) is cloned from ${donor.name} (${donor.version})`,
      );
    // Check that wiping the recipient is safe before checking whether the donor is busy. An unsafe
    // CLONE is an operator bug even if a busy donor happens to reject it.
    system.checks.wiped(member);
    checkUnloggedStays(member);
    checkRoom(member);
    if (from.givesCopy !== undefined) return done(donorError(`3634 : ${TOO_MANY}`));
    system.checks.copied(member, donor);
    new SimulatedCopy(mysqld, from).begin(session, done);
  }
};

class SimulatedCopy implements Copy {
  readonly #recipient: Mysqld;
  readonly #donor: Mysqld;
  #done: Done = () => undefined;
  #isOver = false;

  constructor(recipient: Mysqld, donor: Mysqld) {
    this.#recipient = recipient;
    this.#donor = donor;
  }

  begin(session: ServerSession, done: Done): void {
    const { member, system, process } = this.#recipient;
    this.#done = done;
    this.#recipient.receivesCopy = this.#donor.givesCopy = this;
    system.history?.note(
      member.name,
      `CLONE replaces its data with that of ${this.#donor.member.name}`,
    );
    member.loseData();
    // The operator's session keeps running the CLONE after the operator disconnects. The session
    // also keeps its locks.
    if (session.running !== undefined)
      Object.assign(session.running, {
        outlivesClient: true,
        interrupt: () => this.#fail('is ended by a KILL'),
      });
    const toDonor: Way = { from: member.index, to: hostOf(this.#donor.member, member), last: 0 };
    system.timeline.after(
      system.random.spread(...FILES_MS),
      () => system.network.send(toDonor, () => this.#filesCopied(), this.#donor.process),
      process,
    );
  }

  #filesCopied(): void {
    const { member, hung } = this.#donor;
    member.whenDisk(() => {
      const last = hung.at(-1);
      this.#donor.when(
        () => last === undefined || !hung.includes(last),
        () => this.#commitsOver(),
      );
    });
  }

  #commitsOver(): void {
    const { member, process, system } = this.#recipient;
    const data = clonedDisk(this.#donor.member.disk);
    const toRecipient: Way = {
      from: hostOf(this.#donor.member, member),
      to: member.index,
      last: 0,
    };
    system.network.send(
      toRecipient,
      () => {
        if (this.#isOver) return;
        this.end();
        member.takeCopy(data);
        member.end('process');
      },
      process,
    );
  }

  end(): void {
    this.#isOver = true;
    this.#recipient.receivesCopy = undefined;
    if (this.#donor.givesCopy === this) this.#donor.givesCopy = undefined;
  }

  donorEnded(how: 'process' | 'machine'): void {
    this.#donor.givesCopy = undefined;
    this.#recipient.system.timeline.after(
      how === 'process' ? 0 : SILENT_MS,
      () => this.#retry(),
      this.#recipient.process,
    );
  }

  #retry(): void {
    if (this.#isOver) return;
    const { system, process, member } = this.#recipient;
    const { mysqld } = this.#donor.member;
    const host = hostOf(this.#donor.member, member);
    if (mysqld === undefined || mysqld.stopping || system.network.isCut(member.index, host))
      system.timeline.after(RETRY_MS, () => this.#retry(), process);
    else this.#done(this.#fail('has lost its donor'));
  }

  /** Fails the CLONE. The recipient's mysqld keeps running without data. */
  #fail(why: string): Outcome {
    const { member, system } = this.#recipient;
    this.end();
    member.disk.hasLeftovers = true;
    system.history?.note(member.name, `its CLONE ${why}: its data is gone`);
    return donorError('1815 : Internal error: Innodb Clone Restart could not find existing clone.');
  }
}
