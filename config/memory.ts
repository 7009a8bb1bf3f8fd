import { mebibytes } from './quantity.ts';

/** Memory of mysqld in addition to its buffer pool, MiB: 293 when idle, plus 300 connections. */
export const MYSQLD_MIB = 450;

/** InnoDB allocates the buffer pool in chunks of this size. */
const CHUNK_MIB = 128;

/** The default of `mysql.bufferPoolMiB`: half of a pod's memory above 512 MiB. */
export const bufferPoolFor = (memory: string): number =>
  CHUNK_MIB * Math.max(1, Math.floor((mebibytes(memory) - 512) / 2 / CHUNK_MIB));
