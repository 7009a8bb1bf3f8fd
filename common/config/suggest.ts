import leven from 'leven';

const LONGEST_NAME = 100;

const letters = (name: string): string => name.toLowerCase().replaceAll(/[_-]/g, '');

/** The valid name that was probably meant, if any is close. */
export function nearest(name: string, names: readonly string[]): string | undefined {
  if (name.length > LONGEST_NAME) return undefined;
  const [best] = names
    .map((other) => ({ other, edits: leven(letters(name), letters(other)) }))
    .toSorted((a, b) => a.edits - b.edits);
  return best !== undefined && best.edits <= Math.min(3, name.length / 3) ? best.other : undefined;
}
