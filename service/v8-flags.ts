import { setFlagsFromString } from 'node:v8';

/**
 * Disables V8's pretenuring, which allocates objects directly in old space if earlier objects from
 * the same code were long-lived. Requests that wait for a transaction or a failover trigger
 * pretenuring, and V8 never reverts that decision. Dead objects in old space then keep the young
 * objects of finished requests alive, so each minor GC has to copy those young objects. Import this
 * file first, before the service's code is compiled.
 */
setFlagsFromString('--no-allocation-site-pretenuring');
