import type { ReaderView } from '../../common/config/reader-api.ts';
import type { ProcessView } from './process.ts';

export type ReaderFields = Pick<ProcessView, 'lagSeconds' | 'isBehind' | 'problem'>;

/**
 * The fields of a reader's row in the status.
 * @param view undefined if the reader did not respond
 */
export function readerFields(view: ReaderView | undefined): ReaderFields {
  if (view === undefined) return { lagSeconds: null, problem: 'does not respond' };
  const { lagSeconds, isBehind, problem } = view;
  return { lagSeconds, ...(isBehind && { isBehind }), ...(problem !== undefined && { problem }) };
}
