import { setImmediate as nextTurn } from 'node:timers/promises';

/** The time for which long work may keep other sessions waiting. */
const TURN_MS = 2;

/** A computation that yields wherever it can pause. */
export type Work<T> = Generator<void, T>;

/** Runs work whose duration grows with its input, and lets the event loop run meanwhile. */
export async function inTurns<T>(work: Work<T>): Promise<T> {
  for (let endsAt = performance.now() + TURN_MS; ;) {
    const step = work.next();
    if (step.done === true) return step.value;
    if (performance.now() < endsAt) continue;
    await nextTurn();
    endsAt = performance.now() + TURN_MS;
  }
}

/** Runs short work without a pause. */
export function atOnce<T>(work: Work<T>): T {
  for (let step = work.next(); ; step = work.next()) if (step.done === true) return step.value;
}
