import type { Statement } from '../../decide/statements/statement.ts';
import { runOn } from '../../members/primary.ts';
import type { Response } from '../../protocol/response.ts';
import type { Link } from '../connection/link.ts';
import type { Context } from '../context.ts';
import { REPORT_LAST_INSERT_ID, reportedInsertId } from '../state/previous-results.ts';
import { commitsSql, parseCommits } from '../transaction/commit-count.ts';
import type { Recorder } from '../transaction/recorder.ts';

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

  constructor(context: Pick<Context, 'programs' | 'topology'>, recorder: Recorder) {
    this.#context = context;
    this.#recorder = recorder;
  }

  isNeeded(link: Link, statement: Statement, response: Response): boolean {
    return (
      statement.changesCatalog === true ||
      this.#lacksCount(link, statement, response) ||
      this.#lacksLastInsertId()
    );
  }

  /** Never rejects. */
  async run(link: Link, statement: Statement, response: Response): Promise<void> {
    if (statement.changesCatalog === true) await this.#context.programs.refresh();
    if (this.#lacksCount(link, statement, response)) await this.#recount(link);
    if (this.#lacksLastInsertId()) await this.#readLastInsertId(link);
  }

  #lacksCount({ entry }: Link, statement: Statement, response: Response): boolean {
    const isCounted = entry.tag !== '' && !this.#recorder.state.isPinnedForGood;
    return isCounted && mayHideCommit(statement, response);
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
   */
  async #recount({ commits, entry, primary }: Link): Promise<void> {
    commits.isExact = false;
    const sql = `SELECT ${commitsSql(commits.source)} AS commits FROM DUAL WHERE @@server_uuid = '${entry.serverUuid}'`;
    try {
      const { sets } = await runOn(this.#context.topology, primary, sql);
      const count = parseCommits(sets[0]?.[0]?.['commits']);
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
