import { integerAt } from './format.ts';

/*
 * Decodes a Gtid_tagged_log_event. Unlike the untagged event it has no fixed offsets: it is a
 * message of MySQL's serialization library, in which each field is an ID followed by a value.
 */

/** The GTID, commit times and length of a transaction. */
export interface TaggedGtid {
  /** The 16 bytes of the `server_uuid`. */
  readonly uuid: Uint8Array;
  readonly tag: string;
  readonly number: number;
  /** Commit time on the primary, microseconds since 1970. */
  readonly committedAtUs: number;
  /** Commit time on the server that wrote this event, microseconds since 1970. */
  readonly loggedAtUs: number;
  /** The total size of the transaction's events, in bytes. */
  readonly length: number;
}

const FIELD = {
  flags: 0,
  uuid: 1,
  number: 2,
  tag: 3,
  lastCommitted: 4,
  sequenceNumber: 5,
  immediateCommitTime: 6,
  originalCommitTime: 7,
  transactionLength: 8,
} as const;

const UUID_BYTES = 16;

/** Reads the values of a message in order. */
class Message {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /**
   * Reads a variable-length little-endian integer. The number of trailing 1 bits in its first byte
   * is the number of bytes that follow.
   */
  unsigned(): bigint {
    const first = integerAt(this.#bytes, this.#at, 1);
    let length = 1;
    while (((first >> (length - 1)) & 1) === 1) length += 1;
    let value = 0n;
    for (let index = length - 1; index >= 0; index -= 1)
      value = (value << 8n) | BigInt(integerAt(this.#bytes, this.#at + index, 1));
    this.#at += length;
    // Shift out the length prefix. The nine-byte form has only 8 prefix bits, because no zero bit
    // separates the prefix from the value.
    return value >> BigInt(Math.min(length, 8));
  }

  text(): string {
    const length = Number(this.unsigned());
    this.#at += length;
    return String.fromCharCode(...this.#bytes.subarray(this.#at - length, this.#at));
  }

  /** Moves to the value of a mandatory field. */
  field(id: number): this {
    const found = Number(this.unsigned());
    if (found !== id)
      throw new Error(`Decoding a tagged GTID event: expected field ${id}, not ${found}`);
    return this;
  }
}

/**
 * Decodes the body of a Gtid_tagged_log_event.
 * @throws Error when the body does not have the fields of MySQL 8.3 and later
 */
export function decodeTaggedGtid(body: Uint8Array): TaggedGtid {
  const message = new Message(body);
  // Skip the format version, the message size, and the ID of the last non-ignorable field.
  for (let skipped = 0; skipped < 3; skipped += 1) message.unsigned();
  message.field(FIELD.flags).unsigned();
  message.field(FIELD.uuid);
  const uuid = Uint8Array.from({ length: UUID_BYTES }, () => Number(message.unsigned()));
  // This encoding keeps the sign in the lowest bit. Transaction numbers are positive, so drop that
  // bit.
  const number = Number(message.field(FIELD.number).unsigned() >> 1n);
  const tag = message.field(FIELD.tag).text();
  message.field(FIELD.lastCommitted).unsigned();
  message.field(FIELD.sequenceNumber).unsigned();
  const immediate = message.field(FIELD.immediateCommitTime).unsigned();
  // The original commit time is present only in a replica's binlog.
  const hasOriginal = Number(message.unsigned()) === FIELD.originalCommitTime;
  const committedAtUs = Number(hasOriginal ? message.unsigned() : immediate);
  if (hasOriginal) message.field(FIELD.transactionLength);
  return {
    uuid,
    tag,
    number,
    committedAtUs,
    loggedAtUs: Number(immediate),
    length: Number(message.unsigned()),
  };
}
