import type { Edit } from '../simulation/mutate.ts';

/*
 * Code edits for mutation testing. Each removes one safety rule of docs/internals/durability.md.
 */

const edit = (file: string, find: string, replace: string): Edit => ({
  file: `operator/${file}.ts`,
  find,
  replace,
});

export const DURABILITY_MUTANTS = [
  {
    name: 'restarted-witness',
    scenario: 'forgotten-by-all',
    rule:
      'A replica that restarted with an unsynced relay log counts toward a quorum only with its ' +
      'guarantor.',
    edits: [edit('decide/failover/witness', 'name === status.guarantor', "name !== ''")],
  },
  {
    name: 'guarantor-ignored',
    scenario: 'forgotten-by-all',
    rule: 'A restarted replica counts toward a quorum if its guarantor is present.',
    edits: [edit('decide/failover/witness', 'name === status.guarantor', "name === ''")],
  },
  {
    name: 'judged-by-new-mode',
    scenario: 'forgotten-before-a-change',
    rule: 'The durability mode before a restart determines whether a replica may have lost writes.',
    edits: [
      edit(
        'mysql/durability',
        "promise?.guarantor === ''",
        "!isReceived || promise?.guarantor === ''",
      ),
    ],
  },
  {
    name: 'stale-guarantor',
    scenario: 'guarantor-suffices',
    rule: 'A replica records a new guarantor before it follows another primary.',
    edits: [edit('mysql/source', '(status.guarantor ?? name) !== name', 'false')],
  },
  {
    name: 'primary-keeps-guarantor',
    scenario: 'guarantor-suffices',
    rule: 'A promoted member needs no guarantor.',
    edits: [edit('act/promote', 'status.guarantor !== undefined', 'false')],
  },
  {
    name: 'election-without-witnesses',
    scenario: 'guarantor-not-fenced',
    rule: 'The witnesses are counted again among the fenced members.',
    edits: [edit('act/elect', 'doubt !== undefined', 'false')],
  },
  {
    name: 'witness-before-catch-up',
    scenario: 'forgotten-in-flight',
    rule: 'A restarted replica is a witness again only once it has caught up.',
    edits: [
      edit(
        'act/repair/rejoin',
        'const own = await stopAndApply(',
        'await enterMode(context, reseeding);\nconst own = await stopAndApply(',
      ),
    ],
  },
  {
    name: 'catch-up-without-commits-in-flight',
    scenario: 'forgotten-in-flight',
    rule: 'A restarted replica also catches up with the commits in flight.',
    edits: [
      edit('act/durability', 'await controlOf(context, primary).inOwnSession(commitNothing);', ''),
    ],
  },
  {
    name: 'guarantor-never-cleared',
    scenario: 'witness-again-to-synced',
    rule: 'A replica that has caught up in the synced mode needs no guarantor.',
    edits: [edit('act/durability', 'resumeSyncs(control)', 'undefined')],
  },
];
