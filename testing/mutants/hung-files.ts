import type { Edit } from '../simulation/mutate.ts';

const pendingFor = (replace: string): readonly Edit[] => [
  { file: 'operator/observe/disk-probe.ts', find: 'waits.fileWaitMs, stepMs, pagesMs', replace },
];

export const HUNG_FILE_MUTANTS = [
  {
    name: 'only-commits-stall',
    scenario: 'hung-reads',
    rule: 'A hung file operation is a stall, even if no writer has reached its commit.',
    edits: pendingFor('stepMs, pagesMs'),
  },
  {
    name: 'background-io-ignored',
    scenario: 'hung-flushes',
    rule: "InnoDB's background reads and writes are timed.",
    edits: pendingFor('waits.fileWaitMs, stepMs'),
  },
  {
    name: 'ddl-ignored',
    scenario: 'hung-truncate',
    rule: 'The file operations of DDL are timed.',
    edits: pendingFor('waits.fileWaitMs, pagesMs'),
  },
  {
    name: 'waiting-is-failure',
    scenario: 'only-locked',
    rule: 'Writers that wait are no reason for a failover while the disk works.',
    edits: pendingFor('at - this.#committedAt'),
  },
];
