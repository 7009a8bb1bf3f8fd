import type { OperatorView } from '../operator/view.ts';

/** The status of an acting operator whose primary is mysql-0. */
export const operatorView = (changes: Partial<OperatorView> = {}): OperatorView => ({
  acting: true,
  paused: false,
  epoch: 1,
  primary: 'mysql-0',
  members: [],
  events: [],
  ...changes,
});
