/** The fields of the last operation's record that are read here. */
interface LastOperation {
  readonly request: { readonly kind: string };
  readonly outcome: { readonly kind: string } | null;
}

/**
 * Up to 0.3.0, the CLI ran password rotations and MySQL upgrades itself, and stored no record. The
 * reconciler recognizes an unfinished one by its effects, and resumes it.
 * @returns false if the last record accounts for those effects, or awaits an administrator
 */
export const mayBeUnrecorded = (kind: string, last: LastOperation | undefined): boolean =>
  last?.request.kind !== kind && last?.outcome?.kind !== 'failed';
