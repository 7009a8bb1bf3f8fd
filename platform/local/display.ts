import { isDeepStrictEqual } from 'node:util';
import { untilTick } from '../../common/async/wait.ts';
import { progressDisplay, type ProgressDisplay } from '../../common/terminal/display.ts';
import type { Progress } from '../../common/terminal/progress.ts';
import type { Screen } from '../../common/terminal/screen.ts';
import { eventLine, statusLines, waitsFor } from '../status/status-lines.ts';
import { processLines } from '../status/table.ts';
import type { StackStatus } from '../status/view.ts';
import { activity } from './stack/activity.ts';
import type { Stack } from './stack/stack.ts';

const EVERY_MS = 1000;
const START_EVERY_MS = 200;
/** The stack is at rest once the display has not changed for this long. */
const REST_AFTER_MS = 10_000;
/** The intervals at rest. Only the table has values, such as the lag, that change without an event. */
const AT_REST_MS = { table: 5000, events: 30_000 } as const;

type Shown = Pick<Stack, 'status'>;

/** The terminal output of `holdfast start`. */
export interface Display extends ProgressDisplay {
  /** Shows the status until the signal aborts. */
  readonly watch: (stack: Shown, signal: AbortSignal) => Promise<void>;
}

/**
 * On a terminal, the display redraws a status table in place. Otherwise it prints a line for each
 * event.
 */
export function createDisplay(output: NodeJS.WriteStream): Display {
  const display = progressDisplay(output);
  const { screen, say } = display;
  return {
    ...display,
    watch: (stack, signal) =>
      screen === undefined ? printEvents(stack, say, signal) : drawStatus(stack, screen, signal),
  };
}

function printEvents(
  stack: Shown,
  say: (line: string) => void,
  signal: AbortSignal,
): Promise<void> {
  let seen: ReadonlySet<string> | undefined;
  return refresh(AT_REST_MS.events, signal, async () => {
    const lines = (await stack.status()).events.map(eventLine);
    for (const line of lines) if (seen?.has(line) === false) say(line);
    seen = new Set(lines);
    return lines;
  });
}

/** With the members' helpers, the table would leave no room for events on a terminal of 24 rows. */
const withoutHealthyHelpers = (status: StackStatus): StackStatus => ({
  ...status,
  processes: status.processes.filter(
    ({ kind, state, health }) =>
      !['sync', 'exporter'].includes(kind) || state !== 'running' || health === 'silent',
  ),
});

/** What the table shows, apart from the times that advance at rest. */
const contentOf = (status: StackStatus): unknown => [
  processLines(status.processes, status.operator),
  status.processes.map(({ progress }) => progress),
  status.events,
  status.shards,
  status.migration,
  status.operation,
  status.throttling,
  status.backup?.work,
  status.operator?.members.map(({ relayLogSync }) => relayLogSync),
];

const drawStatus = (stack: Shown, screen: Screen, signal: AbortSignal): Promise<void> =>
  refresh(AT_REST_MS.table, signal, async () => {
    const status = withoutHealthyHelpers(await stack.status());
    let events = Math.min(status.events.length, screen.rows);
    const lines = (): readonly string[] => statusLines(status, { events, members: 'hidden' });
    while (events > 0 && !screen.fits(lines())) events -= 1;
    if (!signal.aborted) screen.draw(lines());
    return contentOf(status);
  }).finally(() => screen.keep());

/** Shows what a starting stack is waiting for, until the signal aborts. */
export async function watchStart(
  stack: Shown,
  progress: Progress,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    const waits = await stack.status().then(waitsFor).catch(ignore);
    if (waits !== undefined && !signal.aborted) progress.busy('waiting', waits);
    await untilTick(START_EVERY_MS, signal);
  }
}

/** A transient display error must not stop the stack. */
const ignore = (): undefined => undefined;

/**
 * Shows the status every second while it changes. A status queries most processes, so at rest the
 * next one waits for activity in the stack, or for `atRestMs`.
 * @param show returns what it has shown
 */
async function refresh(
  atRestMs: number,
  signal: AbortSignal,
  show: () => Promise<unknown>,
): Promise<void> {
  const untilActivity = activity.subscribe(signal);
  let last = { shown: undefined as unknown, since: 0 };
  while (!signal.aborted) {
    const shown = await show().catch(ignore);
    const now = performance.now();
    if (shown === undefined || !isDeepStrictEqual(shown, last.shown)) last = { shown, since: now };
    if (now - last.since > REST_AFTER_MS) await untilActivity(atRestMs - EVERY_MS);
    await untilTick(EVERY_MS, signal);
  }
}
