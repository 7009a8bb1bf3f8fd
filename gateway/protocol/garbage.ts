/*
 * Frees the buffers of streamed data early. On its own, V8 lets 64 MB of them accumulate, whatever
 * the size of the heap, and no option lowers that.
 */

import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

const COLLECT_AFTER_BYTES = 8 * 1024 * 1024;

setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc') as NodeJS.GCFunction;

let allocatedBytes = 0;

/** Counts a short-lived buffer, and collects the young generation when enough have accumulated. */
export function counted(buffer: Buffer): Buffer {
  allocatedBytes += buffer.length;
  if (allocatedBytes >= COLLECT_AFTER_BYTES) {
    allocatedBytes = 0;
    collect({ type: 'minor' });
  }
  return buffer;
}
