import { type FSWatcher, watch } from 'node:fs';

/** Some file systems report no changes, and neither does the target of a symbolic link. */
const UNREPORTED_MS = 10_000;
/** The poll interval while the directory cannot be watched, for example because it is missing. */
const UNWATCHED_MS = 1000;
/** Changes within this time share one call, because a writer may need several steps. */
const GATHER_MS = 50;

/**
 * Calls `check` soon after an entry of a directory may have changed, until the process exits.
 * @param file if given, other entries are ignored, except for the symbolic link that Kubernetes
 * replaces to update a volume
 */
export function watchDirectory(directory: string, check: () => void, file?: string): void {
  let watcher: FSWatcher | undefined;
  let timer: NodeJS.Timeout | undefined;
  const checkAfter = (ms: number): void => {
    clearTimeout(timer);
    timer = setTimeout(renew, ms).unref();
  };
  const changed = (): void => {
    watcher?.close();
    checkAfter(GATHER_MS);
  };
  const onEntry = (_: string, name: string | null): void => {
    if (file === undefined || name === null || name === file || name === '..data') changed();
  };
  // A watcher stays with a directory that was deleted, so each check gets a new one.
  function renew(): void {
    watcher?.close();
    try {
      watcher = watch(directory, { persistent: false }, onEntry).on('error', changed);
      checkAfter(UNREPORTED_MS);
    } catch {
      checkAfter(UNWATCHED_MS);
    }
    check();
  }
  renew();
}
