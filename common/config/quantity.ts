/* Kubernetes resource quantities, such as `100m`, `1.5Gi` and `129e6`. */

/** Matches a non-negative quantity, and captures its number and its suffix or exponent. */
export const QUANTITY: string = String.raw`^\+?(\d+\.?\d*|\.\d+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?\d+)?$`;

function factorOf(suffix: string): number {
  if (suffix === '') return 1;
  if (suffix.endsWith('i')) return 1024 ** ('KMGTPE'.indexOf(suffix.charAt(0)) + 1);
  return suffix.length > 1 ? Number(`1${suffix}`) : 1000 ** ('num kMGTPE'.indexOf(suffix) - 3);
}

/** Converts a valid quantity to its base unit, such as CPUs or bytes. */
export function amountOf(quantity: string): number {
  const [, number = '', suffix = ''] = new RegExp(QUANTITY).exec(quantity) ?? [];
  return Number(number) * factorOf(suffix);
}

/** Converts a valid quantity of bytes to MiB, rounded up. */
export const mebibytes = (quantity: string): number => Math.ceil(amountOf(quantity) / 2 ** 20);
