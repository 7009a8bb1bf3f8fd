export interface Versioned<T> {
  readonly value: T;
  /** An opaque token for compare-and-swap. */
  readonly version: string;
}

/** A durable value with compare-and-swap. */
export interface Store<T> {
  readonly read: () => Promise<Versioned<T>>;
  /** @returns false, without writing, when the value no longer has that version */
  readonly write: (value: NonNullable<T>, version: string) => Promise<boolean>;
}
