import type { Edit } from '../simulation/mutate.ts';

/*
 * Mutants (deliberate bugs) that each remove one safety rule of docs/internals/repair.md. If
 * rewind.sh enforces the rule, the mutant edits the simulation's model of that script.
 */

const editOf =
  (file: string) =>
  (find: string, replace: string): Edit => ({ file, find, replace });
const decision = editOf('operator/decide/repair/rewind.ts');
const script = editOf('testing/simulation/mysql/rewind.ts');

export const REWIND_MUTANTS = [
  {
    name: 'rewind-too-far',
    scenario: 'rewound-after-crash',
    rule: 'Only transactions that the primary lacks are cut.',
    edits: [decision('.slice(lastKept + 1)', '.slice(lastKept)')],
  },
  {
    name: 'rewind-to-any-primary',
    scenario: 'rewind-by-a-deposed-primary',
    rule: 'A quorum must confirm that the primary has the latest epoch.',
    edits: [decision('witnesses.length < quorum(members.length) || isHalfDone(members)', 'false')],
  },
  {
    name: 'rewind-without-command',
    scenario: 'forgotten-by-all',
    rule: 'Without a later primary, a member starts with its whole log.',
    edits: [
      script('WAIT_MS.command)) return this.end();', 'WAIT_MS.command)) return this.#obey(from);'),
    ],
  },
  {
    name: 'rewind-delays-election',
    scenario: 'no-rewind-behind-a-backlog',
    rule: 'A member does not wait for a rewind command while a long backlog delays the election.',
    edits: [script('peers.filter(isLagging)', '[]')],
  },
  {
    name: 'rewind-closed-log',
    scenario: 'stopped-with-hung-commits',
    rule: 'Only a log that awaits crash recovery is cut.',
    edits: [script('rewinds && disk.awaitsRecovery', 'rewinds')],
  },
  {
    name: 'rewind-unsaved',
    scenario: 'wrong-cut',
    rule: 'The tail is saved before it is cut.',
    edits: [script('[saveTail, renewUuid, truncate]', '[renewUuid, truncate, saveTail]')],
  },
  {
    name: 'rewind-after-demotion',
    scenario: 'rewound-after-partition',
    rule: 'An old primary with hung commits is killed, not demoted.',
    edits: [editOf('operator/act/repair/repairs.ts')('await killIfHung(context, member)', 'false')],
  },
  {
    name: 'rewind-reuses-gtids',
    scenario: 'rewound-after-partition',
    rule: 'A member changes its server_uuid before the cut.',
    edits: [script('[saveTail, renewUuid, truncate]', '[saveTail, truncate, renewUuid]')],
  },
  {
    name: 'rewind-trusted',
    scenario: 'wrong-cut',
    rule: 'The GTID comparison also finds transactions that were cut from the log but remain in the data.',
    edits: [
      editOf('operator/decide/repair/compare.ts')(
        'subtract(own, primary.executed)',
        'subtract(subtract(own, member.purged), primary.executed)',
      ),
    ],
  },
  {
    name: 'rewind-without-fallback',
    scenario: 'wrong-cut',
    rule: 'After a wrong cut, the re-seed needs no administrator.',
    edits: [decision('!isSameLineage(uuidIn(key), serverUuid)', 'true')],
  },
  {
    name: 'rewind-decided-by-script',
    scenario: 'wrong-cut',
    rule: 'The script cuts only where the operator says.',
    edits: [script('Number(command) / BYTES', 'from')],
  },
];
