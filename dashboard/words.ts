import type { Fault } from './protocol.ts';

/* The words that both the server and the browser use. */

/** Each fault's imperative for a confirmation, and its past tense for the timeline. */
export const FAULTS: Readonly<Record<Fault, { readonly verb: string; readonly done: string }>> = {
  kill: { verb: 'Kill', done: 'was killed' },
  freeze: { verb: 'Freeze', done: 'was frozen' },
  pause: { verb: 'Pause', done: 'was paused' },
  cut: { verb: 'Isolate', done: 'was isolated' },
  delete: { verb: 'Delete', done: 'was deleted' },
};

export const number = (value: number): string => Math.round(value).toLocaleString('en');

/** A number with its noun, such as "1 statement" or "2 statements". */
export const counted = (count: number, noun: string): string =>
  `${number(count)} ${noun}${count === 1 ? '' : 's'}`;

/** Formats a duration in milliseconds if it is below one second, otherwise in seconds. */
export const span = (ms: number): readonly [value: string, unit: string] =>
  ms < 999.5 ? [number(ms), 'ms'] : [(ms / 1000).toFixed(2), 's'];

/** Formats a timestamp as local HH:MM:SS. */
export const clock = (at: number | string): string => new Date(at).toTimeString().slice(0, 8);
