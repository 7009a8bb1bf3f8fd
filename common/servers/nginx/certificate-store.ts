import { hash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { untilTick } from '../../async/wait.ts';
import { diskProblem } from '../../errors/problem.ts';
import { type Certificate, type PemFiles, readCertificate } from '../certificate.ts';

const LINK = 'current.pem';

/** The symbolic link through which nginx reads the certificate and its key. */
export const servedFile = (directory: string): string => join(directory, LINK);

const POLL_MS = 500;

/**
 * The number of failed polls before an invalid certificate is reported. During a renewal, the
 * certificate and key files briefly do not match.
 */
const POLLS_BEFORE_WARNING = 4;

/** Options for {@link CertificateStore.follow}. */
export interface Following {
  /** Returns the files to read at each poll, or undefined if HTTPS is disabled. */
  readonly files: () => PemFiles | undefined;
  readonly report: (code: 'CERTIFICATE_RENEWED' | 'CERTIFICATE_REJECTED', text: string) => void;
  readonly signal: AbortSignal;
}

/** Holds the validated copy of the certificate. nginx serves this copy, never the user's files. */
export class CertificateStore {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  get isEmpty(): boolean {
    return !existsSync(servedFile(this.#directory));
  }

  /**
   * Atomically replaces the certificate that nginx serves.
   * @returns false if this certificate is already installed
   * @throws Problem if the directory cannot be written
   */
  install({ pem }: Certificate): boolean {
    const at = (name: string): string => join(this.#directory, name);
    try {
      if (!this.isEmpty && readFileSync(at(LINK), 'utf8') === pem) return false;
      mkdirSync(this.#directory, { recursive: true, mode: 0o700 });
      // Keep the previous certificate file. A TLS handshake may have just resolved the symbolic
      // link, and be about to read that file.
      const kept = this.isEmpty ? [] : [LINK, readlinkSync(at(LINK))];
      for (const name of readdirSync(this.#directory)) if (!kept.includes(name)) rmSync(at(name));
      const name = `${hash('sha256', pem).slice(0, 16)}.pem`;
      writeFileSync(at(name), pem, { mode: 0o600 });
      symlinkSync(name, at('next'));
      renameSync(at('next'), at(LINK));
      return true;
    } catch (error) {
      throw diskProblem(error, 'Storing the HTTPS certificate', this.#directory);
    }
  }

  /** Installs each valid renewal, until the signal aborts. Never rejects. */
  async follow({ files, report, signal }: Following): Promise<void> {
    let previous = '';
    let repeats = 0;
    const countRepeats = (outcome: string): number => {
      repeats = outcome === previous ? repeats + 1 : 0;
      previous = outcome;
      return repeats;
    };
    for (;;) {
      await untilTick(POLL_MS, signal);
      if (signal.aborted) return;
      const source = files();
      if (source === undefined) continue;
      const read = attempt(() => readCertificate(source));
      // Require two identical reads in a row, because a partly written chain can also look valid.
      if (countRepeats(read instanceof Error ? read.message : read.pem) === 0) continue;
      const outcome = read instanceof Error ? read : attempt(() => this.install(read) && read);
      if (outcome === false) continue;
      if (!(outcome instanceof Error))
        report('CERTIFICATE_RENEWED', `HTTPS now uses the certificate for ${outcome.summary}`);
      else if (repeats === POLLS_BEFORE_WARNING)
        report('CERTIFICATE_REJECTED', `${outcome.message} The previous certificate stays in use.`);
    }
  }
}

function attempt<T>(step: () => T): T | Error {
  try {
    return step();
  } catch (error) {
    return error as Error;
  }
}
