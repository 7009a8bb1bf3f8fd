import type { HistoryEntry, Layer } from './entry.ts';

/** The layer of each kind of process or pod, by the first word of its name. */
const LAYER_OF: ReadonlyMap<string, Layer> = new Map([
  ['mysql', 'mysql'],
  ['sync', 'mysql'],
  ['exporter', 'mysql'],
  ['operator', 'operator'],
  ['gateway', 'gateway'],
  ['reader', 'reader'],
  ['redis', 'redis'],
  ['sentinel', 'redis'],
  ['web', 'web'],
  ['nginx', 'nginx'],
  ['edge', 'nginx'],
  ['keepalived', 'virtual-ip'],
  ['relay', 'virtual-ip'],
  ['backup', 'backup'],
  ['follower', 'maintenance'],
  ['maintenance', 'maintenance'],
]);

/** Events whose layer does not follow from the name of their process. */
const LAYER_OF_CODE: readonly (readonly [RegExp, Layer])[] = [
  [/^VIRTUAL_IP_/, 'virtual-ip'],
  [/^(MAINTENANCE|SCALE|CONFIG_RELOAD)$/, 'maintenance'],
  [/^CERTIFICATE_/, 'nginx'],
];

/** The characters of the suffixes that Kubernetes generates. */
const GENERATED = '[bcdfghjklmnpqrstvwxz2456789]';
const PROCESS_NAME = new RegExp(
  String.raw`\b(?:${[...LAYER_OF.keys()].join('|')})-(?:${GENERATED}{1,10}-${GENERATED}{5}|\d+)\b`,
);

/** Only the operator gives its events a level. For the other sources, the code decides. */
const WARNING =
  /_(FAILED|EXITED|UNRESPONSIVE|TIMEOUT|REJECTED|FAULT|GAP|LOW|DISCARDED|IMPAIRED|WITHDRAWN)$/;

/** The first process or pod that a text names. */
export const processIn = (text: string): string | undefined => PROCESS_NAME.exec(text)?.[0];

/** An event as its source reports it. */
export type SourceEvent = Pick<HistoryEntry, 'at' | 'code' | 'text' | 'isWarning' | 'durationMs'>;

/** Converts an event about a process or pod to an entry of the history. */
export function entryOf(process: string, event: SourceEvent): HistoryEntry {
  const { at, code, text, isWarning, durationMs } = event;
  const layer =
    LAYER_OF_CODE.find(([pattern]) => pattern.test(code))?.[1] ??
    LAYER_OF.get(process.split('-', 1)[0] ?? '') ??
    'supervisor';
  return {
    at,
    layer,
    process,
    code,
    text,
    ...((isWarning === true || WARNING.test(code)) && { isWarning: true }),
    ...(durationMs !== undefined && { durationMs }),
  };
}
