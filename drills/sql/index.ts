/* Checks what SQL clients see. See docs/internals/testing.md. */

export { checkHistory } from './checks/check.ts';
export { checkProgress } from './checks/progress.ts';
export { startSqlLoad, type SqlLoad } from './clients/load.ts';
export type { Endpoint } from './clients/session.ts';
export type { Fault, Finding, History, Status } from './history.ts';
export { describeFinding } from './report/describe.ts';
export { writeFailureReport } from './report/write.ts';
