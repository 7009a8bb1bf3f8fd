import { setFlagsFromString } from 'node:v8';

/**
 * Disables pretenuring, in which V8 allocates objects from long-lived allocation sites directly in
 * old space. While requests wait for a transaction or a failover, all their objects are long-lived.
 * V8 never reverses that decision, and each minor GC then copies all requests since the previous
 * one. Import this file first, before the service's code is compiled.
 */
setFlagsFromString('--no-allocation-site-pretenuring');
