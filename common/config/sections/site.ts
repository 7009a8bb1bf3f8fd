import type { Static } from '@sinclair/typebox';
import { MAX_GATEWAYS } from '../../names.ts';
import { integer, section, type Violation } from '../kinds.ts';

/** `site`: what one of two sites needs in its manifests. */
export const site = section(
  {
    peerPort: integer(0, [0, 65_535], {
      description:
        "Port of the other [site](../guides/standby.md)'s gateway. The NetworkPolicies let the members, the operator and the gateways reach it at any address. 0: there is no other site.",
    }),
  },
  'kubernetes',
);

/** The settings that this section's functions read. */
interface Settings {
  readonly site: Static<typeof site>;
  readonly mysql: { readonly shards: number; readonly durability: string };
  readonly tls: { readonly secret: string };
  readonly gateway: {
    readonly replicas: number;
    readonly tls: { readonly certificate: string; readonly secret: string };
  };
}

/** Why an installation with these settings cannot be one of two sites. */
export function whyNoSite({ mysql, gateway, tls }: Settings): string | undefined {
  const [needed] = [
    mysql.shards > 1 && 'mysql.shards: 1',
    mysql.durability !== 'synced' && 'mysql.durability: synced',
    gateway.replicas === 0 && 'a gateway, but gateway.replicas is 0',
    gateway.replicas > MAX_GATEWAYS / 2 && `at most ${MAX_GATEWAYS / 2} gateways each`,
    gateway.tls.certificate + gateway.tls.secret + tls.secret !== '' &&
      "holdfast's own certificates, so gateway.tls and tls must be empty",
  ].filter((text) => text !== false);
  return needed && `two sites need ${needed}`;
}

export function* siteViolations(settings: Settings): Generator<Violation> {
  const why = settings.site.peerPort === 0 ? undefined : whyNoSite(settings);
  if (why !== undefined) yield ['site.peerPort', why];
}
