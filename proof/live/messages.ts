import type { Verdict } from '../../dashboard/protocol.ts';
import type { Entry } from '../history/entry.ts';

/** Asks the checker to verify the history of a round. All its requests have finished. */
export interface CheckOrder {
  /** The prefix of the `address` column in the round's rows. */
  readonly marker: string;
  readonly entries: readonly Entry[];
}

/** A message from the checker thread. */
export type CheckReport =
  | {
      readonly kind: 'compared';
      readonly found: Findings;
      /** Descriptions of this round's violations. */
      readonly wrong: readonly string[];
      /** The file in which the round's history is saved if it has violations. */
      readonly file: string;
    }
  /** The checker has deleted a round's rows. */
  | { readonly kind: 'removed' };

/** The checker's results so far. */
export type Findings = Pick<
  Verdict,
  'lost' | 'twice' | 'wrongReads' | 'comparedAt' | 'comparedRows'
>;

/** The initial results, before the first round is verified. */
export const NOTHING_FOUND: Findings = {
  lost: 0,
  twice: 0,
  wrongReads: 0,
  comparedAt: null,
  comparedRows: 0,
};
