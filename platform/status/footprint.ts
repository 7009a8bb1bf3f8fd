const MEBI = 1024 * 1024;

/** The resource usage of a process or a container. */
export interface Usage {
  readonly name: string;
  readonly bytes: number;
  /** CPU usage in cores: 1 is one fully used core. */
  readonly cpu: number;
}

/** Formats the table of `holdfast footprint`, with the total in its last line. */
export function footprintLines(rows: readonly Usage[]): readonly string[] {
  const total = (field: 'bytes' | 'cpu'): number => rows.reduce((sum, row) => sum + row[field], 0);
  const width = Math.max(12, ...rows.map(({ name }) => name.length));
  return [...rows, { name: 'all', bytes: total('bytes'), cpu: total('cpu') }].map(
    ({ name, bytes, cpu }) =>
      `${name.padEnd(width)} ${(bytes / MEBI).toFixed(0).padStart(6)} MiB ` +
      `${(cpu * 100).toFixed(1).padStart(7)} % of a core`,
  );
}
