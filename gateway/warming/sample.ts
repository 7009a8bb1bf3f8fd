import type { Backend } from '../members/backend.ts';

/** A client's read, with all that is needed to repeat it. */
export interface Sample {
  /** Samples with the same key have the same account, schema and settings, and can share a session. */
  readonly key: string;
  readonly user: string;
  /** Logs in as the client, and restores its settings. */
  readonly open: (backend: Backend) => Promise<void>;
  /** A COM_QUERY or COM_STMT_EXECUTE. */
  readonly packet: Buffer;
  /** The COM_STMT_PREPARE of an execution, with one character for each byte. */
  readonly preparation: string | undefined;
}
