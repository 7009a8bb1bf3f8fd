/**
 * The number in the middle, or the mean of the two in the middle.
 * @throws RangeError when there are none
 */
export function median(numbers: readonly number[]): number {
  const sorted = numbers.toSorted((a, b) => a - b);
  const upper = sorted[Math.floor(sorted.length / 2)];
  const lower = sorted[Math.floor((sorted.length - 1) / 2)];
  if (upper === undefined || lower === undefined)
    throw new RangeError('Cannot compute the median of an empty list.');
  return (lower + upper) / 2;
}

/**
 * The percentile by nearest rank, which is always one of the numbers.
 * @param percent above 0, up to 100
 * @throws RangeError when there are none
 */
export function percentile(numbers: readonly number[], percent: number): number {
  const sorted = numbers.toSorted((a, b) => a - b);
  const found = sorted[Math.max(0, Math.ceil((sorted.length * percent) / 100) - 1)];
  if (found === undefined) throw new RangeError('Cannot compute a percentile of an empty list.');
  return found;
}

/**
 * The median of the ratios of pairs. Both of a pair were measured right after each other, so other
 * work on the machine concerns both.
 * @throws RangeError when the lists are empty or not equally long
 */
export function medianRatio(these: readonly number[], beside: readonly number[]): number {
  if (these.length !== beside.length)
    throw new RangeError(
      `Comparing ${these.length} figures with ${beside.length}: each needs its pair.`,
    );
  return median(these.map((figure, index) => figure / (beside[index] ?? Number.NaN)));
}
