/**
 * Caches the results of a pure function of a text, and evicts the oldest first.
 * @param mostCharacters the total length of the cached texts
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
    // In V8, a substring keeps the whole string alive that it was cut from.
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
