import { USERS } from '../../../common/names.ts';
import type { Handler, Mysqld } from '../model.ts';

/*
 * Models a long statement, such as INSERT … SELECT. Killing it starts a rollback that takes as long
 * as the statement has run. Both block super_read_only. Its rows are not modeled.
 */

const SESSION = 5;
const ROWS_PER_MS = 100;

interface LongWriter {
  readonly since: number;
  readonly isKilled: boolean;
}

const writers = new WeakMap<Mysqld, LongWriter>();

export const hasLongWriter = (mysqld: Mysqld): boolean => writers.has(mysqld);

function hold(mysqld: Mysqld, writer: LongWriter, forMs: number): void {
  writers.set(mysqld, writer);
  const end = (): void => {
    if (writers.get(mysqld) !== writer) return;
    writers.delete(mysqld);
    mysqld.settleWaiters();
  };
  mysqld.system.timeline.after(forMs, end, mysqld.process);
}

export function beginLongWriter(mysqld: Mysqld | undefined, forMs: number): void {
  if (mysqld?.isOpen === true)
    hold(mysqld, { since: mysqld.system.timeline.now, isKilled: false }, forMs);
}

export function killLongWriter(mysqld: Mysqld): void {
  const writer = writers.get(mysqld);
  if (writer?.isKilled === false)
    hold(mysqld, { ...writer, isKilled: true }, mysqld.system.timeline.now - writer.since);
}

/** The rows that a rollback adds to SHOW PROCESSLIST. */
export const killedWriters = (mysqld: Mysqld): readonly Readonly<Record<string, unknown>>[] =>
  writers.get(mysqld)?.isKilled === true
    ? [{ Id: SESSION, User: USERS.service, Command: 'Killed', State: 'query end' }]
    : [];

const listing =
  (columns: (writer: LongWriter, ageMs: number) => Readonly<Record<string, unknown>>): Handler =>
  (mysqld, _, { done }) => {
    const writer = writers.get(mysqld);
    if (writer === undefined) return done({ rows: [] });
    const ageMs = mysqld.system.timeline.now - writer.since;
    done({ rows: [{ id: SESSION, seconds: Math.floor(ageMs / 1000), ...columns(writer, ageMs) }] });
  };

export const listTransactions = listing(({ isKilled }, ageMs) => ({
  state: isKilled ? 'ROLLING BACK' : 'RUNNING',
  modified: Math.floor(ageMs * ROWS_PER_MS),
}));

export const listWriters = listing(() => ({
  user: USERS.service,
  host: 'clients',
  command: 'Query',
  state: 'executing',
  statement: 'INSERT INTO copy SELECT * FROM original',
  locks: 1,
}));
