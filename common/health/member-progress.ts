/** How far a mysqld has come with a start or a shutdown. MySQL gives no estimate of the total. */
export interface MemberProgress {
  /** A start includes any crash recovery or upgrade of the data. */
  readonly phase: 'starting' | 'stopping';
  /** The bytes that this mysqld has read from and written to files since it was launched. */
  readonly ioBytes: number;
}

const PHASES = { starting: 'is starting or recovering', stopping: 'is shutting down' } as const;

/** Describes the progress, to follow the member's name. The text changes only with file I/O. */
export const describeProgress = ({ phase, ioBytes }: MemberProgress): string =>
  `${PHASES[phase]}: ${(ioBytes / 1e6).toFixed(1)} MB read and written since its launch`;
