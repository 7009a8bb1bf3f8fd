/**
 * Caches the results of a pure function of one string, and evicts the oldest entries first.
 * @param mostCharacters the maximum total length of the cached keys
 */
export function memoize<T>(
  mostCharacters: number,
  compute: (text: string) => T,
): (text: string) => T {
  const results = new Map<string, T>();
  let characters = 0;
  return (text) => {
    const known = results.get(text);
    if (known !== undefined) return known;
    // Copy the key, because a substring in V8 keeps its entire parent string in memory.
    const copy = JSON.parse(JSON.stringify(text)) as string;
    const result = compute(copy);
    results.set(copy, result);
    characters += copy.length;
    for (const oldest of results.keys()) {
      if (characters <= mostCharacters) break;
      results.delete(oldest);
      characters -= oldest.length;
    }
    return result;
  };
}
