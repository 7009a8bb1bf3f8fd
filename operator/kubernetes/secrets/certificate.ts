import { X509Certificate } from 'node:crypto';
import {
  CERTIFICATE_SECRET,
  CERTIFIED,
  certifiedNames,
  type CertifiedServer,
} from '../../../common/deployment/kubernetes.ts';
import type { Api, Paths } from '../../../common/kubernetes-client/api.ts';
import { makeAuthority, makeCertificate } from '../../../common/security/certificate.ts';
import { readSecret, writeSecret, type Values } from './secret.ts';

/**
 * How long a certificate is valid, and how long before its expiry it is renewed. Renewal is early
 * so that a cluster that was switched off for months still works when it starts.
 */
const VALID_DAYS = 365;
const EARLY_DAYS = 180;
const DAY_MS = 86_400_000;
const { ca, caKey } = CERTIFICATE_SECRET;

/** The DNS names that each server's certificate must include. */
export type Names = Partial<Readonly<Record<CertifiedServer, readonly string[]>>>;

/**
 * Whether a server's certificate is signed by the CA, has all names, and is not due for renewal.
 */
function isGood(
  stored: Values,
  server: CertifiedServer,
  wanted: { names: readonly string[]; now: number },
): boolean {
  const { certificate, key } = CERTIFIED[server];
  try {
    const own = new X509Certificate(stored[certificate] ?? '');
    const authority = new X509Certificate(stored[ca] ?? '');
    return (
      own.verify(authority.publicKey) &&
      own.validToDate.getTime() > wanted.now + EARLY_DAYS * DAY_MS &&
      wanted.names.every((name) => own.subjectAltName?.split(', ').includes(`DNS:${name}`)) &&
      (stored[key] ?? '') !== ''
    );
  } catch {
    return false;
  }
}

/**
 * Returns the entries to write to the Secret. An existing CA is always kept, since all clients
 * verify certificates against it.
 * @param now ms since 1970
 * @returns no entries when all certificates are still good
 */
export async function planCertificates(
  stored: Values,
  servers: Names,
  now: number,
): Promise<Values> {
  const lacking = (Object.entries(servers) as [CertifiedServer, readonly string[]][]).filter(
    ([server, names]) => !isGood(stored, server, { names, now }),
  );
  if (lacking.length === 0) return {};
  const hasAuthority = (stored[ca] ?? '') !== '' && (stored[caKey] ?? '') !== '';
  const authority = hasAuthority
    ? { certificate: stored[ca] ?? '', key: stored[caKey] ?? '' }
    : await makeAuthority();
  const entries: Record<string, string> = { [ca]: authority.certificate, [caKey]: authority.key };
  for (const [server, names] of lacking) {
    const { certificate, key } = await makeCertificate(authority, { names, days: VALID_DAYS });
    entries[CERTIFIED[server].certificate] = certificate;
    entries[CERTIFIED[server].key] = key;
  }
  return entries;
}

/** Issues and renews the servers' TLS certificates, and stores them in a Secret. */
export class CertificateReconciler {
  readonly #api: Api;
  readonly #path: string;
  readonly #names: Names;
  #authority: Values = {};

  /** @param options.mysql who issues MySQL's certificate; the operator issues all others */
  constructor(
    api: Api,
    {
      paths,
      namespace,
      mysql,
    }: {
      readonly paths: Paths;
      readonly namespace: string;
      readonly mysql: 'operator' | 'others';
    },
  ) {
    this.#api = api;
    this.#path = paths.secrets();
    const { mysql: members, ...servers } = certifiedNames(namespace);
    this.#names = mysql === 'operator' ? { mysql: members, ...servers } : servers;
  }

  /**
   * Issues missing certificates, and renews those that expire soon. A deleted Secret is recreated
   * with the same CA.
   * @returns the CA certificate, and whether the Secret was changed
   * @throws ApiError if a request fails, or Error if another operator wrote the Secret first. The
   * caller then retries
   */
  async keep(): Promise<{ readonly ca: string; readonly changed: boolean }> {
    const { name } = CERTIFICATE_SECRET;
    const found = await readSecret(this.#api, `${this.#path}/${name}`);
    const stored = { ...this.#authority, ...found?.values };
    const add = await planCertificates(stored, this.#names, Date.now());
    const changed = Object.keys(add).length > 0;
    const values = { ...stored, ...add };
    if (changed) await writeSecret(this.#api, this.#path, { name, found, values });
    const { [ca]: authority = '', [caKey]: authorityKey = '' } = values;
    this.#authority = { [ca]: authority, [caKey]: authorityKey };
    return { ca: authority, changed };
  }
}
