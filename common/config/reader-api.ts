/* What a reader's platform gives it, and what it reports. */

import type { Settings } from './schema.ts';

/** The MySQL settings of a reader. The variable READER_SETTINGS has them as JSON. */
export interface ReaderSettings extends Pick<Settings['mysql'], 'config' | 'performanceSchema'> {
  readonly delaySeconds: number;
  readonly bufferPoolMiB: number;
  readonly memoryMiB?: number;
  readonly burstMemoryMiB?: number;
  /** Default: the size of the file system. */
  readonly volumeMiB?: number;
}

export const readerSettingsOf = ({ mysql, readers }: Settings): ReaderSettings => ({
  config: mysql.config,
  performanceSchema: mysql.performanceSchema,
  delaySeconds: readers.delaySeconds,
  bufferPoolMiB: readers.bufferPoolMiB,
});

/** The response of a reader's `/status`, which also has its recent `events`. */
export interface ReaderView {
  /** Whether it gets new connections. */
  readonly isServing: boolean;
  /** Includes the configured delay. Null while it does not replicate. */
  readonly lagSeconds: number | null;
  /** Set while the lag far exceeds the delay. */
  readonly isBehind?: true;
  /** What is wrong, phrased to follow the reader's name. */
  readonly problem?: string;
}
