import { hash, timingSafeEqual } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from 'pino';
import { readTextFile } from '../../common/config/text-file.ts';
import { BUILT_IN_CLIENT } from '../../common/security/api-token.ts';
import { parseTokenFile } from './token-file.ts';

const POLL_MS = 250;

const digestOf = (token: string): Buffer => hash('sha256', token, 'buffer');

export interface TokensDependencies {
  /** Path of the token file. */
  readonly file: string;
  /** The token of holdfast's own requests. */
  readonly builtIn: string;
  readonly log: Logger;
}

/** The valid bearer tokens. While the file cannot be read, only the built-in one is valid. */
export class Tokens {
  readonly #parts: TokensDependencies;
  #known: readonly { readonly digest: Buffer; readonly client: string }[] = [];
  /** The file content that is in effect, or the error from reading the file. */
  #applied: string | Error = '';

  constructor(options: TokensDependencies) {
    this.#parts = options;
    this.#apply(this.#read());
  }

  /** Returns the client that owns a token. Runs in constant time, to prevent timing attacks. */
  clientOf(token: string): string | undefined {
    const given = digestOf(token);
    let found: string | undefined;
    for (const { digest, client } of this.#known)
      if (timingSafeEqual(digest, given)) found = client;
    return found;
  }

  /** Applies each change of the file, until the signal aborts. */
  async follow(signal?: AbortSignal): Promise<void> {
    let previous = this.#applied;
    while (await sleep(POLL_MS, true, { signal, ref: false }).catch(() => false)) {
      const current = this.#read();
      // Apply the file only after two consecutive reads agree. An editor may truncate or remove the
      // file while saving it.
      const isSettled = String(current) === String(previous);
      if (isSettled && String(current) !== String(this.#applied)) this.#apply(current);
      previous = current;
    }
  }

  #read(): string | Error {
    try {
      return readTextFile(this.#parts.file);
    } catch (error) {
      return error as Error;
    }
  }

  #apply(content: string | Error): void {
    const { file, builtIn, log } = this.#parts;
    const { clients, problems } = parseTokenFile(content instanceof Error ? '' : content);
    this.#applied = content;
    this.#known = [...clients, [builtIn, BUILT_IN_CLIENT] as const].map(([token, client]) => ({
      digest: digestOf(token),
      client,
    }));
    for (const problem of problems) log.warn({ file }, `Ignored in the token file: ${problem}`);
    if (content instanceof Error)
      log.error({ file, err: content }, 'Reading the token file failed; its tokens are refused');
    else log.info({ file, tokens: clients.size }, 'Loaded the token file');
  }
}
