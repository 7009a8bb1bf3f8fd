/** @deprecated Release 0.2.0 had it here. Import it from `common/log.ts`. */
export { createLog } from '../common/log.ts';
