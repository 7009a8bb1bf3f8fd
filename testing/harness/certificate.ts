import { writeFileSync } from 'node:fs';
import { makeAuthority, makeCertificate } from '../../common/security/certificate.ts';
import { temporaryDirectory } from './directory.ts';

export const authority = await makeAuthority();

const base = temporaryDirectory('holdfast-tls-');
/** The PEM files for the servers of a test. */
export const tls = { ca: `${base}/ca.crt`, certificate: `${base}/tls.crt`, key: `${base}/tls.key` };

/** Issues a new certificate for the host `name`, and writes it to the {@link tls} files. */
export async function renew(name: string, days = 1): Promise<void> {
  const { certificate, key } = await makeCertificate(authority, { names: [name], days });
  writeFileSync(tls.ca, authority.certificate);
  writeFileSync(tls.certificate, certificate);
  writeFileSync(tls.key, key);
}
