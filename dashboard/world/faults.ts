import type { Fault, Said, State } from '../protocol.ts';

interface FaultDisplay {
  /** `done` and `is` complete sentences such as "mysql-0 was killed" and "mysql-0 is dead". */
  readonly done: string;
  readonly is: string;
  /** The imperative, for a confirmation. */
  readonly verb: string;
  readonly sign: Said['sign'];
  /** The component's state after the fault. */
  readonly after: State;
}

/** The display text, icon and resulting state of each fault. */
export const FAULTS: Readonly<Record<Fault, FaultDisplay>> = {
  kill: { verb: 'Kill', done: 'was killed', is: 'dead', sign: 'dead', after: 'dead' },
  freeze: { verb: 'Freeze', done: 'was frozen', is: 'frozen', sign: 'frozen', after: 'frozen' },
  pause: { verb: 'Pause', done: 'was paused', is: 'paused', sign: 'frozen', after: 'frozen' },
  cut: { verb: 'Isolate', done: 'was isolated', is: 'isolated', sign: 'cut', after: 'cut' },
  delete: {
    verb: 'Delete',
    done: 'was deleted',
    is: 'being stopped',
    sign: 'dead',
    after: 'ending',
  },
};
