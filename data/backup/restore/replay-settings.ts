import { REPLAY_VARIABLES as NAMES } from '../../../common/mysql/replay-variables.ts';

/** A member's values of those variables. An absent variable has its default value. */
export type ReplaySettings = Readonly<Partial<Record<(typeof NAMES)[number], string>>>;

/** The select list for {@link settingsIn}. */
export const SETTINGS_COLUMNS = NAMES.map((name) => `@@global.${name} AS ${name}`).join(', ');

export const settingsIn = (row: Readonly<Record<string, unknown>>): ReplaySettings =>
  Object.fromEntries(
    NAMES.filter((name) => row[name] !== null).map((name) => [name, String(row[name])]),
  );

/** Returns arguments for mysqld. Other names are ignored, so a catalog cannot set other options. */
export const argumentsOf = (settings: ReplaySettings = {}): readonly string[] =>
  NAMES.filter((name) => name in settings).map((name) => `--${name}=${settings[name]}`);
