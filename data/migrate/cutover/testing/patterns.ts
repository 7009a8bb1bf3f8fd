// SQL fragments that identify the steps of a cutover. Tests pass one to `Link.hold` to pause the
// cutover at that statement.
export const FENCE = 'READ ONLY = 1';
export const LAST_FENCE = `_b\` ${FENCE}`;
export const APPLY = "GET_LOCK('holdfast.follow'";
export const DECISION = Buffer.from('"opening"').toString('hex');
export const UNLOCK = 'ACCOUNT UNLOCK';

// Patterns for the messages that `Rig.step` returns after a successful and an aborted cutover.
export const PROMOTED = /^The cluster accepts writes/;
export const ABORTED = /^failed: The cutover was aborted/;
