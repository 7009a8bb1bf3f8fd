import { globSync, rmSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Deletes the cache of releases up to 0.5.0, which had subdirectories. nginx would never evict
 * their files.
 * @param directory the directory of a local nginx. That of a pod starts empty.
 */
export function removeNestedCache(directory: string): void {
  for (const name of globSync('cache/[0-9a-f]', { cwd: directory }))
    rmSync(join(directory, name), { recursive: true, force: true });
}
