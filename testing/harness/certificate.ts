import { writeFileSync } from 'node:fs';
import { makeAuthority, makeCertificate } from '../../common/security/certificate.ts';
import { temporaryDirectory } from './directory.ts';

export const authority = makeAuthority();

const base = temporaryDirectory('holdfast-tls-');
/** The PEM files for the servers of a test. */
export const tls = { ca: `${base}/ca.crt`, certificate: `${base}/tls.crt`, key: `${base}/tls.key` };

/** Issues a new certificate for the host `name`, and writes it to the {@link tls} files. */
export function renew(name: string, days = 1): void {
  const { certificate, key } = makeCertificate(authority, { names: [name], days });
  writeFileSync(tls.ca, authority.certificate);
  writeFileSync(tls.certificate, certificate);
  writeFileSync(tls.key, key);
}
