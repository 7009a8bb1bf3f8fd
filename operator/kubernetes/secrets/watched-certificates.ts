import { WATCHED_CERTIFICATES_PATH } from '../../../common/deployment/kubernetes.ts';
import type { Server } from '../../../common/expiry/certificates.ts';
import { certificateFile, gatewayCertificate, type Source } from '../../expiry/sources.ts';
import type { Gateways } from '../../history/sessions.ts';

const mounted = (server: Server, ca?: string): Source =>
  certificateFile(server, `${WATCHED_CERTIFICATES_PATH}/${server}.crt`, 'kubernetes', ca);

/**
 * The certificates whose expiry the operator reports.
 * @param mysqlCa the members' CA as this process read it at its start. That copy expires even if the
 * Secret has a renewed one
 */
export const watchedCertificates = (gateways: Gateways, mysqlCa: string): readonly Source[] => [
  mounted('mysql', mysqlCa),
  mounted('redis'),
  mounted('sentinel'),
  mounted('https'),
  gatewayCertificate(gateways, 'kubernetes'),
];
