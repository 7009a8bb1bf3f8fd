import type { Edit } from '../simulation/mutate.ts';

/*
 * Each mutant removes a rule of docs/internals/durability.md. The rules of the sync proxy are
 * removed from its model.
 */

const editOf =
  (file: string) =>
  (find: string, replace: string): Edit => ({ file: `${file}.ts`, find, replace });
const proxy = editOf('testing/simulation/mysql/sync-proxy');
const source = editOf('operator/mysql/source');

/** @param condition an expression in which PROXY is the state of the replica's proxy */
const leavesUnappliedIf = (condition: string): Edit[] => [
  source(
    '!mayHaveGap(status, control.syncProxy?.state)',
    condition.replace('PROXY', 'control.syncProxy?.state'),
  ),
  editOf('operator/decide/repair/sync-proxy')(
    'const mayLeave =',
    `const mayLeave = ${condition.replace('PROXY', 'syncProxy')} ||`,
  ),
];

export const GROUP_SYNC_MUTANTS = [
  {
    name: 'joins-a-running-sync',
    scenario: 'acknowledged-during-a-sync',
    rule: 'An acknowledgment waits for a sync that began after it arrived.',
    edits: [proxy('forward of group', 'forward of [...group, ...this.#held.splice(0)]')],
  },
  {
    name: 'request-without-sync',
    scenario: 'reconnect-with-unsynced-tail',
    rule: "A new connection's request waits for a sync.",
    edits: [
      proxy(
        'this.#held.push(forward);',
        'if (this.#file === undefined) { this.#file = -1; return forward(); } this.#held.push(forward);',
      ),
    ],
  },
  {
    name: 'rotation-unseen',
    scenario: 'constant-rotation',
    rule: 'A sync covers the files that a rotation has added.',
    edits: [proxy('this.#file = disk.relayFile', 'this.#file ??= disk.relayFile')],
  },
  {
    name: 'sync-retried',
    scenario: 'second-sync-succeeds',
    rule: 'After a failed sync, the proxy forwards nothing until the file is purged.',
    edits: [proxy('if (knowsGap(this.#member))', 'if (false)')],
  },
  {
    name: 'connects-after-a-gap',
    scenario: 'gap-in-the-relay-log',
    rule: 'After a failed sync, a replica applies its relay log before it connects directly.',
    edits: leavesUnappliedIf('true'),
  },
  {
    name: 'silence-means-synced',
    scenario: 'unreported-gap',
    rule: 'A replica applies its relay log before it connects directly, even if no failure was reported.',
    edits: leavesUnappliedIf('!PROXY?.report?.syncError'),
  },
  {
    name: 'fence-hides-a-gap',
    scenario: 'unreported-gap-in-a-failover',
    rule: 'A fenced replica may have used its proxy.',
    edits: [editOf('operator/decide/repair/sync-proxy')('receiver.host === FENCED_HOST', 'false')],
  },
  {
    name: 'no-read-back',
    scenario: 'forgotten-gap',
    rule: 'A new connection reads the relay log back from the disk.',
    edits: [proxy('if (readsBack)', 'if (false)')],
  },
  {
    name: 'no-syncs-without-proxy',
    scenario: 'without-proxy',
    rule: 'sync_relay_log is lowered only for a channel that points at the proxy.',
    edits: [source('if (proxy !== undefined) await', 'await')],
  },
  {
    name: 'direct-without-syncs',
    scenario: 'fallback-with-unsynced-tail',
    rule: 'sync_relay_log is 1 again before a direct connection.',
    edits: [source("await control.run('SET GLOBAL sync_relay_log = 1');", '')],
  },
  {
    name: 'direct-without-flush',
    scenario: 'fallback-with-unsynced-tail',
    rule: 'The relay log is synced before a direct connection.',
    // Applying the relay log also makes it durable, so that rule is removed too.
    edits: [source('await control.flushRelayLog()', ''), ...leavesUnappliedIf('true')],
  },
  {
    name: 'reroute-drops-relay-log',
    scenario: 'applier-stops-in-a-return',
    rule: 'A route changes only while the applier runs, or has applied everything.',
    edits: [editOf('operator/act/repair/reroute')('!hasAppliedAll(stopped) &&', 'false &&')],
  },
  {
    name: 'unsynced-counts-as-copy',
    scenario: 'unsynced-copy',
    rule: 'A relay log is synced before a wipe relies on it.',
    edits: [editOf('operator/act/repair/durable-copies')('await control.flushRelayLog();', '')],
  },
  {
    name: 'both-try-their-proxies',
    scenario: 'return-to-stalled-proxies',
    rule: 'One replica stays connected while the other tries its proxy.',
    edits: [editOf('operator/decide/repair/sync-proxy')('mayTryProxy(member, members)', 'true')],
  },
  {
    name: 'unfinished-commit-is-errant',
    scenario: 'applied-long-before-synced',
    rule: 'A commit that the primary has not finished is not errant.',
    edits: [editOf('operator/observe/errant')('primary.isCommitting', 'false')],
  },
  {
    name: 'pending-epoch-remembered',
    scenario: 'applied-but-unacknowledged',
    rule: 'The loss of an unacknowledged epoch row does not block a failover.',
    edits: [editOf('operator/observe/cluster')('!isRowPending(row, members)', 'true')],
  },
];
