import { LRUCache } from 'lru-cache';

/**
 * Caches the results of a pure function of one string.
 * @param mostCharacters the maximum total length of the cached keys
 */
export function memoize<T extends {}>(
  mostCharacters: number,
  compute: (text: string) => T,
): (text: string) => T {
  const results = new LRUCache<string, T>({ maxSize: mostCharacters });
  return (text) => {
    const known = results.get(text);
    if (known !== undefined) return known;
    // Copy the key, because a substring in V8 keeps its entire parent string in memory.
    const copy = JSON.parse(JSON.stringify(text)) as string;
    const result = compute(copy);
    results.set(copy, result, { size: copy.length + 1 });
    return result;
  };
}
