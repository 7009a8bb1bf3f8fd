import { servedFile } from './certificate-store.ts';
import { literal } from './syntax.ts';

/** HTTPS for clients. */
export interface TlsSettings {
  readonly port: number;
  /** The directory of a `CertificateStore`. */
  readonly store: string;
  /** The oldest nginx that must accept the configuration, such as `1.22.1`. */
  readonly nginxVersion: string;
}

/**
 * Defines the certificate path as an nginx variable. nginx then loads the file at each handshake,
 * so a renewal needs no reload. nginx opens the path twice, for the certificate and for the key.
 * The map resolves the certificate store's symbolic link (`$realpath_root`) only once, so the
 * certificate and the key come from the same file.
 */
export const TLS_MAP = `
  map "" $certificate_file {
    default $realpath_root;
  }`;

/** Renders the TLS directives of the client-facing `server` block. */
export function tlsLines({ port, store, nginxVersion }: TlsSettings, address: string): string {
  const isAtLeast = (version: string): boolean =>
    nginxVersion.localeCompare(version, 'en', { numeric: true }) >= 0;
  const listen = `listen ${address}:${port} ssl reuseport backlog=4096`;
  return `
    ${isAtLeast('1.25.1') ? `${listen};\n    http2 on;` : `${listen} http2;`}
    # Only for $realpath_root. It is a file, so no request can be served from below it.
    root ${literal(servedFile(store))};
    ssl_certificate $certificate_file;
    ssl_certificate_key $certificate_file;${isAtLeast('1.27.4') ? '\n    ssl_certificate_cache max=8;' : ''}
    ssl_protocols TLSv1.2 TLSv1.3;
    ssl_ciphers ECDHE+AESGCM:ECDHE+CHACHA20;
    ssl_session_timeout 1h;`;
}
