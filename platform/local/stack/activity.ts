import { watch } from 'node:fs';
import { basename } from 'node:path';
import { Changes } from '../../../common/async/changes.ts';
import { pathsIn } from './layout.ts';

/** Notified of each event and each change of a process's state, in any shard. */
export const activity = new Changes();

/**
 * Notifies {@link activity} of the writes to a shard's history, until the signal aborts. The events
 * of the operator, the backups and the virtual IP all arrive there.
 */
export function watchHistory(dataDir: string, signal: AbortSignal): void {
  const files = Object.values(pathsIn(dataDir).history).map((path) => basename(path));
  try {
    watch(dataDir, { signal, persistent: false }, (_event, name) => {
      if (name === null || files.includes(name)) activity.notify();
    }).on('error', () => undefined);
  } catch {
    // The system may have no watches left. The display then shows the events at its next poll.
  }
}
