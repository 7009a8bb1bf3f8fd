import type { EventCode } from '../operator/event-codes.ts';
import {
  BORN_AGAIN_EMPTY,
  LATE_APPLIERS,
  SLEEPY_OPERATOR,
} from '../proof/simulation/scenarios/site.ts';
import type { Schedule } from '../proof/simulation/schedule.ts';
import { CALM } from '../proof/simulation/start.ts';

/**
 * When to show a sentence of the narration: at a simulated time in ms, at an operator event, when a
 * line of the simulation's log matches a pattern, or when an invariant is violated.
 */
type When = number | EventCode | RegExp | 'broken';

/** One step of a scenario's narration: a headline and its explanation. */
export interface Sentence {
  readonly when: When;
  readonly title: string;
  readonly text: string;
}

/** A scenario that explains, step by step, how a replicated database could lose data. */
interface NarratedScenario {
  readonly name: string;
  readonly schedule: Schedule;
  readonly isUnfenced?: true;
  readonly sentences: readonly Sentence[];
}

/** The primary is isolated for three seconds while clients are writing. */
const ALONE: Schedule = {
  ...CALM.schedule,
  seed: 2,
  faults: [{ at: 6000, kind: 'isolate', target: 0, operator: 0, forMs: 3000 }],
};

const CUT_OFF: Sentence = {
  when: 6000,
  title: 'A network partition isolates mysql-0.',
  text: 'mysql-0 still acts as primary, but the other members cannot reach it.',
};

const FENCED: NarratedScenario = {
  name: 'fence',
  schedule: ALONE,
  sentences: [
    CUT_OFF,
    {
      when: 'PRIMARY_CHANGE_STARTED',
      title: 'After a one-second timeout, a failover starts.',
      text: 'mysql-0 may still be running, so every step must be safe in that case too.',
    },
    {
      when: 'MEMBERS_FENCED',
      title: 'Fencing: the replicas stop replicating from mysql-0.',
      text: 'A commit needs a replica to acknowledge it, and mysql-0 has none left.',
    },
    {
      when: 'PRIMARY_WRITABLE',
      title: 'Only now does another member accept writes.',
      text: 'Two members act as primary, but only one can get its commits acknowledged.',
    },
    {
      when: /^mysql-0: offline_mode = on/,
      title: 'mysql-0 is back, and the operator rewinds it.',
      text: 'Its clients’ last writes were never acknowledged: they were retried.',
    },
    {
      when: /^mysql-0: offline_mode = off/,
      title: 'mysql-0 is a replica. Nothing was lost.',
      text: 'Its dropped commits are saved. Next, the same scenario without fencing.',
    },
  ],
};

const UNFENCED: NarratedScenario = {
  name: 'no-fence',
  schedule: ALONE,
  isUnfenced: true,
  sentences: [
    CUT_OFF,
    {
      when: 'PRIMARY_CHANGE_STARTED',
      title: 'After a one-second timeout, a failover starts.',
      text: 'Fencing is disabled in this copy of the operator. Nothing else differs.',
    },
    {
      when: 'PRIMARY_WRITABLE',
      title: 'Another member accepts writes. So could mysql-0.',
      text: 'The old primary is harmless while it is isolated. Then the partition heals.',
    },
    {
      when: 'broken',
      title: 'An acknowledged write is lost.',
      text: 'A member still replicated from mysql-0. The new primary lacks the write.',
    },
  ],
};

const SLEEPER: NarratedScenario = {
  name: 'sleepy-operator',
  schedule: SLEEPY_OPERATOR.schedule,
  sentences: [
    {
      when: 5000,
      title: 'The primary is killed. Two operator instances run.',
      text: 'The leader holds a lock on each member, which every command requires.',
    },
    {
      when: /stalls$/,
      title: 'The active operator stalls mid-failover.',
      text: 'It has just told a replica to become the primary. The outcome is unknown.',
    },
    {
      when: 'PRIMARY_CHANGE_STARTED',
      title: 'The other operator finds an unfinished failover.',
      text: 'It takes the locks, and repeats every step with a higher epoch.',
    },
    {
      when: 'PRIMARY_WRITABLE',
      title: 'A new primary accepts writes, in epoch 3.',
      text: 'The stalled operator still believes that it is in the middle of epoch 2.',
    },
    {
      when: /resumes$/,
      title: 'The stalled operator resumes.',
      text: 'Its sessions have ended, and its locks too: it can change nothing.',
    },
  ],
};

const LATE: NarratedScenario = {
  name: 'late-appliers',
  schedule: LATE_APPLIERS.schedule,
  sentences: [
    {
      when: 4000,
      title: 'Both replicas have replication lag.',
      text: 'Each write is safe in their relay logs at once, but is applied later.',
    },
    {
      when: 7000,
      title: 'The primary is killed.',
      text: 'No replica has applied the last writes yet. Promoting one now would lose them.',
    },
    {
      when: 'MEMBERS_FENCED',
      title: 'The operator waits for their relay logs.',
      text: 'Writes wait for seconds. They are delayed, but none is lost.',
    },
    {
      when: 'PRIMARY_WRITABLE',
      title: 'A replica has caught up, and is promoted.',
      text: 'Nothing was lost.',
    },
  ],
};

const EMPTY: NarratedScenario = {
  name: 'born-again-empty',
  schedule: BORN_AGAIN_EMPTY.schedule,
  sentences: [
    {
      when: 5000,
      title: 'Two disks are lost, and the third machine is off.',
      text: 'The operator dies as well. The next operator starts without any state.',
    },
    {
      when: /^mysql-0: starts in offline_mode: has nothing/,
      title: 'Two empty members are back.',
      text: 'They look like a new installation, but initializing it would lose all data.',
    },
    {
      when: /^mysql-2: starts/,
      title: 'mysql-2 is back, with its data.',
      text: 'But a lost disk may have held a write that mysql-2 lacks.',
    },
    {
      when: 15_000,
      title: 'The operator refuses, and reports how to recover.',
      text: 'Only an administrator can accept data loss: holdfast failover --accept-loss.',
    },
  ],
};

/** All scenarios that the site offers. */
export const NARRATED_SCENARIOS: readonly NarratedScenario[] = [
  FENCED,
  UNFENCED,
  SLEEPER,
  LATE,
  EMPTY,
];
