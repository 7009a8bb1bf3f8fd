import { setFlagsFromString } from 'node:v8';

/**
 * V8 learns which kinds of objects live long, and creates those in its old space. While requests
 * wait for a transaction or a failover, all their objects live long. V8 never unlearns that: from
 * then on each minor collection copies all requests since the last one. This file must be imported
 * first, before the service's code is compiled.
 */
setFlagsFromString('--no-allocation-site-pretenuring');
