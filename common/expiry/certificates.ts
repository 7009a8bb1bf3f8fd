import { X509Certificate } from 'node:crypto';
import type { Expiry } from './expiry.ts';

/** The route on a gateway's metrics port that returns a {@link ServedChain}. */
export const CERTIFICATE_PATH = '/certificate';

/** The certificates that a gateway presents, as PEM; '' if it offers no TLS. */
export interface ServedChain {
  readonly chain: string;
}

/** A kind of server that presents a certificate. */
export type Server = 'gateway' | 'https' | 'mysql' | 'redis' | 'sentinel';

/** The certificates in a PEM text, without any private key. */
export const certificateBlocks = (pem: string): readonly string[] =>
  pem.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----\n?/g) ?? [];

const parse = (pem: string): readonly X509Certificate[] =>
  certificateBlocks(pem).flatMap((block) => {
    try {
      return new X509Certificate(block.replaceAll(/\s*\n\s*/g, '\n'));
    } catch {
      // The server that loads a damaged certificate reports it.
      return [];
    }
  });

const byExpiry = (a: X509Certificate, b: X509Certificate): number =>
  a.validToDate.getTime() - b.validToDate.getTime();

/**
 * The CAs above a certificate. A bundle may also hold unrelated CAs, or an old and a renewed copy of
 * one CA, and the expiry of those breaks nothing.
 */
function issuersOf(
  subject: X509Certificate,
  candidates: readonly X509Certificate[],
): readonly X509Certificate[] {
  const signs = (one: X509Certificate): boolean =>
    subject.checkIssued(one) && subject.verify(one.publicKey);
  if (signs(subject)) return [];
  const issuer = candidates.filter(signs).toSorted(byExpiry).at(-1);
  if (issuer === undefined) return [];
  const others = candidates.filter((one) => one !== issuer);
  return [issuer, ...issuersOf(issuer, others)];
}

const BY_OPERATOR =
  'The operator renews it in the Secret holdfast-tls: npx holdfast logs operator shows why that fails.';
const CACHE_LOST = 'the API cannot connect to Redis, and reads from MySQL instead';

const SERVERS: Readonly<Record<Server, Pick<Expiry, 'description' | 'effect' | 'remedy'>>> = {
  gateway: {
    description: "gateway's TLS certificate",
    effect: 'clients that verify it cannot connect',
    remedy: 'Put a renewed certificate and its key in the files or the Secret of gateway.tls.',
  },
  https: {
    description: 'HTTPS certificate',
    effect: 'clients that verify it cannot connect',
    remedy: 'Put a renewed certificate and its key in the files or the Secret of edge.tls.',
  },
  mysql: {
    description: "MySQL members' TLS certificate",
    effect: 'gateways, replicas, backups and the operator cannot open new connections to MySQL',
    remedy: 'Put a renewed certificate and its key in the Secret of tls.secret.',
  },
  redis: { description: "Redis servers' TLS certificate", effect: CACHE_LOST, remedy: BY_OPERATOR },
  sentinel: { description: "Sentinels' TLS certificate", effect: CACHE_LOST, remedy: BY_OPERATOR },
};

/** The remedy for a certificate that holdfast has issued. */
const GENERATED = {
  kubernetes: BY_OPERATOR,
  local:
    'Delete gateway-tls/ in the data directory, run npx holdfast reload, and give the clients the new ca.pem.',
} as const;

/** These programs read the members' CA only when they start. */
const MYSQL_CA_REMEDY =
  'Renew the CA and the certificate. Then restart web, operator, gateway and backup, also if the Secret already has the renewed CA.';

/**
 * The expiry of a server's certificate, and the earliest one among its CAs.
 * @param pem the certificate, with any intermediates and CAs
 */
export function certificateExpiries(
  server: Server,
  pem: string,
  platform: keyof typeof GENERATED,
): readonly Expiry[] {
  const all = parse(pem);
  const leaf = all.find(({ ca }) => !ca) ?? all[0];
  if (leaf === undefined) return [];
  const { description, effect, remedy } = SERVERS[server];
  const common = ({ validFromDate, validToDate }: X509Certificate) => ({
    kind: 'certificate' as const,
    issuedAt: validFromDate.getTime(),
    expiresAt: validToDate.getTime(),
    effect,
  });
  const isGenerated = server !== 'https' && leaf.issuer === 'CN=holdfast CA';
  const own: Expiry = {
    ...common(leaf),
    name: server,
    description: `The ${description}`,
    remedy: isGenerated ? GENERATED[platform] : remedy,
  };
  const [issuer] = issuersOf(leaf, all).toSorted(byExpiry);
  if (issuer === undefined) return [own];
  const ca: Expiry = {
    ...common(issuer),
    name: `${server}-ca`,
    description: `The CA ${JSON.stringify(issuer.subject)} of the ${description}`,
    remedy: server === 'mysql' ? MYSQL_CA_REMEDY : `${remedy} Include its current chain.`,
  };
  return [own, ca];
}
