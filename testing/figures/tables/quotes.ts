/* The figures that the README and the guides quote are recognized by the words around them. */
import { durationText } from '../../../common/terminal/reports.ts';
import type { DrillFigures } from '../../../drills/results.ts';
import { LABELS } from '../../bench/peers/labels.ts';
import type { AllFigures } from './record.ts';

/** "writes resume in 129 ms" is the write gap of one client in the default mode. */
function withWriteGap(text: string, { rates }: AllFigures): string {
  const gap = rates
    .find(({ name }) => name === 'peers-kill')
    ?.rows.find(({ what }) => what === LABELS.synced);
  return text.replaceAll(/(?<=writes\s+resume\s+in\s+)[\d.,]+ m?s\b/gi, (old) =>
    gap === undefined ? old : durationText(gap.value),
  );
}

/** Formats the figure for each guarantee, keyed by the drill that checks it. */
const GUARANTEES: Readonly<Record<string, (figures: DrillFigures) => string>> = {
  'mysql-primary-kill': ({ wrong }) => `${wrong} lost or duplicated`,
  'power-cut': ({ wrong }) => `${wrong} lost or duplicated`,
  'koa-kill': ({ failed, requests }) =>
    `${failed} of ${requests.toLocaleString('en')} requests failed`,
  'redis-all-kill': ({ wrong }) => `${wrong} consistency violations`,
  'all-kill': ({ heal }) =>
    heal === null ? 'recovery timed out' : `recovered in ${durationText(heal[0])}`,
};

/** The last cell of a table row that names a drill is that drill's result. */
const withGuarantees = (text: string, { drills }: AllFigures): string =>
  text.replaceAll(/^(\|.*\| `([a-z-]+)` \|)[^|\n]*\|$/gm, (line, start: string, name: string) => {
    const found = drills.find(({ drill }) => drill === name);
    const figure = found === undefined ? undefined : GUARANTEES[name]?.(found);
    return figure === undefined ? line : `${start} ${figure} |`;
  });

/** Rewrites the figures that a page quotes, if any. */
export const withQuotes = (text: string, all: AllFigures): string =>
  withGuarantees(withWriteGap(text, all), all);
