interface Cause {
  readonly text: string;
  /** MySQL's error numbers. */
  readonly errors: readonly number[];
  /** Operating system error numbers, as quoted in the messages of {@link FILE_ERRORS}. */
  readonly system: readonly number[];
}

const CAUSES: readonly Cause[] = [
  {
    text: 'its disk is full. Free space on its volume, or enlarge it',
    errors: [20, 35, 1021, 1114, 1878, 3675],
    system: [28, 122],
  },
  {
    text: 'it is out of memory or threads. Raise its limits',
    errors: [5, 1037, 1041, 1135],
    system: [12],
  },
  { text: 'it has too many open files. Raise its limit', errors: [23], system: [23, 24] },
  { text: 'it cannot write its files. Check its volume', errors: [], system: [13, 30] },
  {
    text: 'it was interrupted, or could not get a lock. It is restarted automatically',
    errors: [1053, 1205, 1213, 1317],
    system: [],
  },
];

/**
 * MySQL errors for failed file operations. Only their messages are searched for an OS error number,
 * because other messages can quote row data.
 */
const FILE_ERRORS = [1, 3, 29, 1004, 1005, 1006, 1016, 1025, 1026, 1030, 1180, 3680];

/**
 * Explains why a replica's applier stopped, and gives the remedy, if the cause is not the replica's
 * data. Replacing the data with a re-seed would not fix such a failure.
 * @returns undefined for any other cause
 */
export function outsideCause(
  errors: readonly { readonly errno: number; readonly message: string }[],
): string | undefined {
  const system = errors
    .filter(({ errno }) => FILE_ERRORS.includes(errno))
    .map(({ message }) => Number(/(?:errno:?|Got error) (\d+)/.exec(message)?.[1]));
  return CAUSES.find(
    (cause) =>
      errors.some(({ errno }) => cause.errors.includes(errno)) ||
      system.some((errno) => cause.system.includes(errno)),
  )?.text;
}
