export interface Versioned<T> {
  readonly value: T;
  /** An opaque token for compare-and-swap. */
  readonly version: string;
}

/** A durable value with compare-and-swap. */
export interface Store<T> {
  readonly read: () => Promise<Versioned<T>>;
  /**
   * Writes the value if the stored version still equals `version`.
   * @returns false if the version has changed, in which case nothing is written
   */
  readonly write: (value: NonNullable<T>, version: string) => Promise<boolean>;
}
