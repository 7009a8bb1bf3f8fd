/** @deprecated Kept for code written against 0.2.0. Import from `common/log.ts` instead. */
export { createLog } from '../common/log.ts';
