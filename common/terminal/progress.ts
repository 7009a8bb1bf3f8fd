import { printable } from './printable.ts';

/** Reports progress, such as during startup, as one status line per topic. */
export interface Progress {
  readonly busy: (topic: string, text: string) => void;
  readonly done: (topic: string, text: string) => void;
}

/** The minimum interval between two progress lines of an unfinished topic. */
const QUIET_MS = 3000;

/**
 * Writes each progress update as a new line, for output that is not a terminal. While a task
 * (`topic`) is still running, at most one of its updates is written per {@link QUIET_MS}.
 */
export function plainProgress(write: (line: string) => void): Progress {
  const written = new Map<string, { readonly line: string; readonly at: number }>();
  const show = (line: string, topic: string, quietMs: number): void => {
    const last = written.get(topic);
    const at = performance.now();
    if (last?.line === line || (last !== undefined && at - last.at < quietMs)) return;
    written.set(topic, { line, at });
    write(printable(line));
  };
  return {
    busy: (topic, text) => show(`${topic}: ${text}`, topic, QUIET_MS),
    done: (topic, text) => show(`${topic}: ${text}`, topic, 0),
  };
}
