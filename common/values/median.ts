/**
 * Returns the middle value, or the mean of the two middle values.
 * @throws RangeError if the list is empty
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
 * Returns the nearest-rank percentile, which is always an element of the list.
 * @param percent above 0, up to 100
 * @throws RangeError if the list is empty
 */
export function percentile(numbers: readonly number[], percent: number): number {
  const sorted = numbers.toSorted((a, b) => a - b);
  const found = sorted[Math.max(0, Math.ceil((sorted.length * percent) / 100) - 1)];
  if (found === undefined) throw new RangeError('Cannot compute a percentile of an empty list.');
  return found;
}

/**
 * Returns the median of `these[i] / beside[i]`. Benchmarks measure each pair back to back, so the
 * ratio cancels out background load.
 * @throws RangeError if the lists are empty or differ in length
 */
export function medianRatio(these: readonly number[], beside: readonly number[]): number {
  if (these.length !== beside.length)
    throw new RangeError(
      `Comparing ${these.length} figures with ${beside.length}: each needs its pair.`,
    );
  return median(these.map((figure, index) => figure / (beside[index] ?? Number.NaN)));
}
