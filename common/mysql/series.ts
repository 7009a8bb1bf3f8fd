/** The MySQL series that holdfast is tested with. */
export const SUPPORTED_SERIES: readonly string[] = ['8.4', '9.7'];

/** The release series of a MySQL version: `8.4` of `8.4.2`. */
export const seriesOf = (version: string): string => version.split('.').slice(0, 2).join('.');

/** Negative when the first version is of an older series, 0 when both are of the same one. */
export const compareSeries = (a: string, b: string): number =>
  a === b ? 0 : seriesOf(a).localeCompare(seriesOf(b), 'en', { numeric: true });
