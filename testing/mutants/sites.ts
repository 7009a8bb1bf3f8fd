export const SITE_MUTANTS = [
  {
    name: 'handover-replaced',
    scenario: 'aborted-handover',
    rule: 'A failover does not write its epoch row over a handover.',
    edits: [{ file: 'operator/act/record-epoch.ts', find: 'peer && isOrdinary', replace: 'false' }],
  },
  {
    name: 'wiped-standby-counts',
    scenario: 'stale-quorum',
    rule: 'A wiped member of a standby counts only if no member can have a later epoch row.',
    edits: [
      {
        file: 'operator/site/decide-standby.ts',
        find: 'isCurrent && isLatest',
        replace: 'isCurrent',
      },
    ],
  },
  {
    name: 'abandoned-promotion-resumes',
    scenario: 'promotion-abandoned',
    rule: 'A forced promotion is over once the site has followed the other again.',
    edits: [
      {
        file: 'operator/site/decide.ts',
        find: '= strayAmong(members, site)',
        replace: '= undefined',
      },
    ],
  },
];
