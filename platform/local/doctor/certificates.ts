import type { Settings } from '../../../common/config/settings.ts';
import { certificateExpiries, type Server } from '../../../common/expiry/certificates.ts';
import { expiryViews, type ExpiryView } from '../../../common/expiry/expiry.ts';
import { readCertificateOfAnyDate, type PemFiles } from '../../../common/servers/certificate.ts';
import { httpsCertificate } from '../edge.ts';
import { ownCertificate } from '../gateway/tls.ts';

/**
 * The expiries of the user's certificates, for a stack that does not run.
 * @throws Problem if a certificate is not usable
 */
export function configuredExpiries(settings: Settings): readonly ExpiryView[] {
  const of = (server: Server, files: PemFiles | undefined) =>
    files ? certificateExpiries(server, readCertificateOfAnyDate(files).pem, 'local') : [];
  const expiries = [
    ...(settings.gateway.replicas === 0 ? [] : of('gateway', ownCertificate(settings))),
    ...(settings.databaseOnly ? [] : of('https', httpsCertificate(settings))),
  ];
  return expiryViews(expiries, Date.now());
}
