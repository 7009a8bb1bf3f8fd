import type { Verdict } from '../../../dashboard/protocol.ts';
import type { Entry } from '../history/file-format.ts';

/**
 * Asks the checker thread to verify the request history of one round of test traffic. All requests
 * of the round have finished.
 */
export interface CheckRequest {
  /**
   * The prefix of the `address` column that identifies the rows written in this round of test
   * traffic.
   */
  readonly marker: string;
  readonly entries: readonly Entry[];
}

/** A message from the checker thread. */
export type CheckReport =
  | {
      readonly kind: 'compared';
      readonly found: CheckTotals;
      /** Descriptions of this round's violations. */
      readonly wrong: readonly string[];
      /** The file in which the round's request history is saved if the checker found violations. */
      readonly file: string;
    }
  /** The checker has deleted a round's rows. */
  | { readonly kind: 'removed' };

/** The checker's results so far. */
export type CheckTotals = Pick<
  Verdict,
  'lost' | 'twice' | 'wrongReads' | 'comparedAt' | 'comparedRows'
>;

/** The initial results, before the first round is verified. */
export const NOTHING_FOUND: CheckTotals = {
  lost: 0,
  twice: 0,
  wrongReads: 0,
  comparedAt: null,
  comparedRows: 0,
};
