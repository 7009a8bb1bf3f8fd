import { timeZones } from '../../common/config/time-zones.ts';

/* Searches for the session settings under which a row was written. MySQL does not record them. */

/** The settings that affect expressions and that the binary log passes on to replicas. */
export interface WriterSettings {
  readonly time_zone: string;
  readonly sql_mode: string;
  /** The locale's number. */
  readonly lc_time_names: number;
}

export const USUAL_SETTINGS: WriterSettings = {
  time_zone: '+00:00',
  sql_mode: 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES',
  lc_time_names: 0,
};

export const settingsSql = ({
  time_zone: zone,
  sql_mode: mode,
  lc_time_names: locale,
}: WriterSettings): string =>
  `SET time_zone = '${zone}', sql_mode = '${mode}', lc_time_names = ${locale}`;

type Changes = readonly Partial<WriterSettings>[];

const range = (from: number, to: number, step = 1): readonly number[] =>
  Array.from({ length: Math.floor((to - from) / step) + 1 }, (_, at) => from + at * step);

function offset(minutes: number): Partial<WriterSettings> {
  const digits = (value: number): string => String(Math.floor(value)).padStart(2, '0');
  return {
    time_zone: `${minutes < 0 ? '-' : '+'}${digits(Math.abs(minutes) / 60)}:${digits(Math.abs(minutes) % 60)}`,
  };
}

const HOURS = range(-12 * 60, 14 * 60, 60).map(offset);
const QUARTERS = range(-12 * 60, 14 * 60, 15).map(offset);
const MINUTES = range(-14 * 60 + 1, 14 * 60).map(offset);
const LOCALES = range(0, 110).map((number) => ({ lc_time_names: number }));

function modesFor(text: string): Changes {
  const choices = [
    /date|time/i.test(text)
      ? [',ALLOW_INVALID_DATES', '', ',NO_ZERO_DATE,NO_ZERO_IN_DATE']
      : [',ALLOW_INVALID_DATES'],
    ['', ...(/date|time/i.test(text) ? [',TIME_TRUNCATE_FRACTIONAL'] : [])],
    ['', ...(/\bchar\(/.test(text) ? [',PAD_CHAR_TO_FULL_LENGTH'] : [])],
    ['', ...(text.includes(' - ') ? [',NO_UNSIGNED_SUBTRACTION'] : [])],
  ];
  const modes = choices.reduce(
    (all, next) => all.flatMap((one) => next.map((flag) => one + flag)),
    ['NO_AUTO_VALUE_ON_ZERO'],
  );
  return modes.map((mode) => ({ sql_mode: mode }));
}

const pairs = (one: Changes, other: Changes): Changes =>
  one.flatMap((a) => other.map((b) => ({ ...a, ...b })));

type Score = (settings: WriterSettings) => Promise<number>;

/** Applies the first of the changes that raises the score, for as long as there is one. */
async function climb(
  changes: Changes,
  most: number,
  scoreOf: Score,
): Promise<readonly [WriterSettings, score: number]> {
  let [best, highest] = [USUAL_SETTINGS, await scoreOf(USUAL_SETTINGS)];
  for (let before = -1; before < highest && highest < most;) {
    before = highest;
    for (const change of changes) {
      const score = await scoreOf({ ...best, ...change });
      if (score <= highest) continue;
      [best, highest] = [{ ...best, ...change }, score];
      break;
    }
  }
  return [best, highest];
}

/**
 * Searches the likely settings first. A change can raise the score by coincidence and lead away from
 * the right settings, so the search is repeated in another order.
 * @param text the definitions that the settings must satisfy
 * @param most the score at which to stop
 * @param enough the score at which the search is not repeated
 */
export async function bestSettings(
  text: string,
  { most, enough }: { readonly most: number; readonly enough: number },
  scoreOf: Score,
): Promise<WriterSettings> {
  const modes = modesFor(text);
  const locales = /date_format|dayname|monthname/.test(text) ? LOCALES : [];
  const likely = [...HOURS, ...modes, ...locales, ...QUARTERS];
  // A named zone is needed if two times in a row have different offsets.
  const zones = (): Changes => [
    ...MINUTES,
    ...timeZones()
      .names()
      .map((name) => ({ time_zone: name })),
  ];
  const searches: readonly (() => Changes)[] = [
    () => likely,
    () => [...modes, ...locales, ...QUARTERS, ...zones()],
    () => [
      ...likely,
      ...zones(),
      ...pairs(modes, QUARTERS),
      ...pairs(modes, locales),
      ...pairs(locales, HOURS),
    ],
  ];
  let [best, highest] = [USUAL_SETTINGS, -1];
  for (const changes of searches) {
    const [settings, score] = await climb(changes(), most, scoreOf);
    if (score > highest) [best, highest] = [settings, score];
    if (highest >= enough) break;
  }
  return best;
}
