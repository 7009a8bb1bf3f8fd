import { createSecureContext, type SecureContext } from 'node:tls';
import { certificateBlocks } from '../../common/expiry/certificates.ts';
import type { Log } from '../../common/mysql-client/log.ts';
import {
  dateWarning,
  readCertificate,
  readCertificateOfAnyDate,
  type PemFiles,
} from '../../common/servers/certificate.ts';

/**
 * The TLS certificate that the gateway presents to clients. New connections use a renewed
 * certificate without a gateway restart.
 */
export class ServedCertificate {
  #files: PemFiles;
  readonly #log: Log;
  #pem: string;
  #context: SecureContext;
  #problem = '';

  /**
   * Loads the certificate and its key. An expired one causes only a warning, since most clients do
   * not verify it.
   * @throws Problem when the files are not usable
   */
  constructor(files: PemFiles, log: Log) {
    this.#files = files;
    this.#log = log;
    const { pem, dateProblem } = readCertificateOfAnyDate(files);
    if (dateProblem !== undefined) log.warn({}, dateWarning(dateProblem));
    this.#pem = pem;
    this.#context = createSecureContext({ cert: this.#pem, key: this.#pem });
  }

  get context(): SecureContext {
    return this.#context;
  }

  /** The certificates that clients receive, as PEM. */
  get chain(): string {
    return certificateBlocks(this.#pem).join('');
  }

  /**
   * Switches to other certificate and key files.
   * @throws Problem when the files are not usable
   */
  use(files: PemFiles): void {
    if (files.certificate === this.#files.certificate && files.key === this.#files.key) return;
    readCertificate(files);
    this.#files = files;
    this.refresh();
  }

  /** Reloads the files. While they are not usable, the previous certificate stays in use. */
  refresh(): void {
    try {
      const { pem, summary } = readCertificate(this.#files);
      this.#problem = '';
      if (pem === this.#pem) return;
      [this.#pem, this.#context] = [pem, createSecureContext({ cert: pem, key: pem })];
      this.#log.info({}, `TLS now uses the certificate for ${summary}`);
    } catch (error) {
      const { message } = error as Error;
      if (message !== this.#problem)
        this.#log.warn({}, `${message} The previous certificate stays in use.`);
      this.#problem = message;
    }
  }
}
