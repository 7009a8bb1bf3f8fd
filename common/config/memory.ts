import { mebibytes } from './quantity.ts';

/**
 * mysqld's memory use besides the buffer pool: 293 MiB when idle, plus room for 300 connections.
 */
export const MYSQLD_MIB = 450;

/** The additional memory that `mysql.performanceSchema: full` uses. */
export const INSTRUMENTATION_MIB = 300;

/**
 * The default of `mysql.burstMemoryMiB`: extra container memory for connections, large rows and
 * compressed transactions. Lowering it would lower `max_connections` in every installation.
 */
export const BURST_MIB = 3328;

/** InnoDB allocates the buffer pool in chunks of this size. */
export const CHUNK_MIB = 128;

/**
 * The default of `mysql.bufferPoolMiB`: half of the pod's memory, or less if mysqld's other memory
 * would not fit.
 */
export function bufferPoolFor(memory: string): number {
  const total = mebibytes(memory);
  const room = Math.min(total / 2, total - MYSQLD_MIB - INSTRUMENTATION_MIB);
  return CHUNK_MIB * Math.max(1, Math.floor(room / CHUNK_MIB));
}
