import { setTimeout as sleep } from 'node:timers/promises';
import { progressDisplay, type ProgressDisplay } from '../../common/terminal/display.ts';
import type { Progress } from '../../common/terminal/progress.ts';
import type { Screen } from '../../common/terminal/screen.ts';
import { eventLine, statusLines, waitsFor } from '../status/status-lines.ts';
import type { StackStatus } from '../status/view.ts';
import type { Stack } from './stack/stack.ts';

const EVERY_MS = 1000;
const START_EVERY_MS = 200;
/** Without a terminal, polling slows to this interval once there has been no event for a while. */
const QUIET = { everyMs: 5000, afterMs: 15_000 } as const;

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
  let activeAt = performance.now();
  const everyMs = (): number =>
    performance.now() - activeAt < QUIET.afterMs ? EVERY_MS : QUIET.everyMs;
  return repeat(everyMs, signal, async () => {
    const lines = (await stack.status()).events.map(eventLine);
    const fresh = lines.filter((line) => seen?.has(line) === false);
    if (fresh.length > 0) activeAt = performance.now();
    for (const line of fresh) say(line);
    seen = new Set(lines);
  });
}

/** With the sync proxies, the table would leave no room for events on a terminal of 24 rows. */
const withoutHealthyProxies = (status: StackStatus): StackStatus => ({
  ...status,
  processes: status.processes.filter(
    ({ kind, state, health }) => kind !== 'sync' || state !== 'running' || health === 'silent',
  ),
});

const drawStatus = (stack: Shown, screen: Screen, signal: AbortSignal): Promise<void> =>
  repeat(
    () => EVERY_MS,
    signal,
    async () => {
      const status = withoutHealthyProxies(await stack.status());
      if (signal.aborted) return;
      let events = Math.min(status.events.length, screen.rows);
      const lines = (): readonly string[] => statusLines(status, { events, members: 'hidden' });
      while (events > 0 && !screen.fits(lines())) events -= 1;
      screen.draw(lines());
    },
  ).finally(() => screen.keep());

/** Shows what a starting stack is waiting for, until the signal aborts. */
export const watchStart = (stack: Shown, progress: Progress, signal: AbortSignal): Promise<void> =>
  repeat(
    () => START_EVERY_MS,
    signal,
    async () => {
      const status = await stack.status();
      if (!signal.aborted) progress.busy('waiting', waitsFor(status));
    },
  );

async function repeat(
  everyMs: () => number,
  signal: AbortSignal,
  action: () => Promise<void>,
): Promise<void> {
  while (!signal.aborted) {
    // A transient display error must not stop the stack.
    await action().catch(() => undefined);
    await sleep(everyMs(), undefined, { signal }).catch(() => undefined);
  }
}
