/*
 * A program that copies the certificate from a mounted Secret into an edge pod's certificate store
 * (certificate-store.ts). Arguments: CERTIFICATE KEY STORE. It first runs as an init container,
 * which fails if the certificate is unusable, and then as a sidecar with --follow for renewals.
 */

import { parseArgs } from 'node:util';
import { httpsDateWarning, readCertificateOfAnyDate } from '../certificate.ts';
import { CertificateStore } from './certificate-store.ts';

const {
  positionals: [certificate = '', key = '', directory = ''],
  values: { follow },
} = parseArgs({ allowPositionals: true, options: { follow: { type: 'boolean' } } });
const files = { certificate, key };
const store = new CertificateStore(directory);

function log(level: string, msg: string, code?: string): void {
  process.stdout.write(`${JSON.stringify({ level, time: new Date().toISOString(), code, msg })}\n`);
}

if (follow === true) {
  const stopping = new AbortController();
  process.once('SIGTERM', () => stopping.abort());
  await store.follow({
    files: () => files,
    report: (code, text) => log(code === 'CERTIFICATE_REJECTED' ? 'warn' : 'info', text, code),
    signal: stopping.signal,
  });
} else {
  try {
    const first = readCertificateOfAnyDate(files);
    store.install(first);
    log('info', `HTTPS uses the certificate for ${first.summary}`);
    if (first.dateProblem !== undefined) log('warn', httpsDateWarning(first.dateProblem));
  } catch (error) {
    log('fatal', (error as Error).message);
    process.exitCode = 1;
  }
}
