import { parseArgs } from 'node:util';
import { readCertificate } from '../certificate.ts';
import { CertificateStore } from './certificate-store.ts';

/*
 * Copies the certificate of a mounted Secret into the store of an edge pod: CERTIFICATE KEY STORE.
 * It runs once as an init container, which fails for an unusable certificate, and then with
 * --follow beside nginx.
 */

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
    const first = readCertificate(files);
    store.install(first);
    log('info', `HTTPS uses the certificate for ${first.summary}`);
  } catch (error) {
    log('fatal', (error as Error).message);
    process.exitCode = 1;
  }
}
