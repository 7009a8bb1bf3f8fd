import type { Statement } from '../../decide/statements/statement.ts';
import { runOn } from '../../members/primary.ts';
import type { Response } from '../../protocol/response.ts';
import type { Link } from '../connection/link.ts';
import type { Context } from '../context.ts';
import type { Finding } from '../state/finding.ts';
import { REPORT_LAST_INSERT_ID, reportedInsertId } from '../state/previous-results.ts';
import { commitsSql, parseCommits } from '../transaction/commit-count.ts';
import type { Recorder } from '../transaction/recorder.ts';
import type { Command } from './command.ts';

/**
 * Whether a statement may have committed without reporting a GTID, like DDL that fails after its
 * implicit commit.
 */
function mayHideCommit({ kind, neverCommits }: Statement, { error, tracked }: Response): boolean {
  if (neverCommits === true) return false;
  if (error !== undefined) return kind !== 'read' && kind !== 'write';
  return (kind === 'ddl' || kind === 'other') && tracked.gtids.length === 0;
}

/**
 * Reads what a recorded statement has left unknown, before the client gets the response. If that
 * fails, it stays unknown: the statement is complete, and must not run again.
 */
export class FollowUp {
  readonly #context: Pick<Context, 'programs' | 'topology'>;
  readonly #recorder: Recorder;
  /** Whether a statement may have hidden a commit since the last count. */
  #isCountDue = false;

  constructor(context: Pick<Context, 'programs' | 'topology'>, recorder: Recorder) {
    this.#context = context;
    this.#recorder = recorder;
  }

  /**
   * Call this method in the synchronous step that records the response.
   * @returns a promise if there is something to read. It never rejects
   */
  after(
    link: Link,
    { statement }: Command,
    response: Response,
    finding?: Finding,
  ): Promise<void> | undefined {
    if (statement === undefined) return undefined;
    const { commits, entry } = link;
    if (entry.tag !== '' && mayHideCommit(statement, response))
      [commits.isExact, this.#isCountDue] = [false, true];
    const isNeeded =
      statement.changesCatalog === true || this.#lacksCount() || this.#lacksLastInsertId();
    return isNeeded ? this.#read(link, statement, finding) : undefined;
  }

  async #read(link: Link, { changesCatalog }: Statement, finding?: Finding): Promise<void> {
    if (changesCatalog === true) await this.#context.programs.refresh();
    if (this.#lacksCount()) await this.#recount(link, finding?.inspection?.commits);
    if (this.#lacksLastInsertId()) await this.#readLastInsertId(link);
  }

  /** A pinned session needs no count until it can move again. */
  #lacksCount(): boolean {
    return this.#isCountDue && this.#recorder.state.pin === undefined;
  }

  #lacksLastInsertId(): boolean {
    const { state } = this.#recorder;
    const isUnread = state.lastInsertId === undefined && !state.isLastInsertIdLost;
    return isUnread && state.isPlainAutocommit && state.pin === undefined;
  }

  /**
   * Rereads from the primary how many commits this session has made. After a failover, the gateway
   * concludes that an interrupted commit succeeded if the new primary shows a higher count. If the
   * gateway's own count were too low, a lost commit would look successful.
   * @param inspected the count, if the statement's inspection has read it
   */
  async #recount({ commits, entry, primary }: Link, inspected: string | undefined): Promise<void> {
    this.#isCountDue = false;
    const query = async (): Promise<unknown> => {
      const sql = `SELECT ${commitsSql(commits.source)} AS commits FROM DUAL WHERE @@server_uuid = '${entry.serverUuid}'`;
      return (await runOn(this.#context.topology, primary, sql)).sets[0]?.[0]?.['commits'];
    };
    try {
      const count = parseCommits(inspected ?? (await query()));
      if (count >= commits.value) [commits.value, commits.isExact] = [count, true];
    } catch {
      // Leave the commit count marked as inexact. It is corrected from the GTID of the session's
      // next commit.
    }
  }

  async #readLastInsertId({ backend }: Link): Promise<void> {
    const { state, previous } = this.#recorder;
    try {
      state.setLastInsertId(
        reportedInsertId(await previous.interpose(backend, REPORT_LAST_INSERT_ID)),
      );
    } catch {
      previous.forget();
    }
  }
}
