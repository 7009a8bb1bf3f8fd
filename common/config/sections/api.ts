import type { Static } from '@sinclair/typebox';
import { choice, integer, section, text, type Platform, type Violation } from '../kinds.ts';

/** Which requests need a bearer token. */
export const AUTH_MODES = ['none', 'writes', 'all'] as const;
export type AuthMode = (typeof AUTH_MODES)[number];

function originOf(written: string): string {
  if (written === '*') return written;
  const url = URL.parse(written);
  const isOrigin = url !== null && url.href === `${url.origin}/`;
  if (isOrigin && /^https?:\/\/[\w.:[\]-]+$/.test(url.origin)) return url.origin;
  throw new Error(
    'expected origins such as https://app.example.com, without a path or a wildcard, or * alone',
  );
}

/**
 * Parses origins that are separated by commas or spaces.
 * @returns the origins, normalized as browsers send them
 * @throws Error if an origin is invalid
 */
export const parseOrigins = (list: string): readonly string[] =>
  list
    .split(/[\s,]+/)
    .filter(Boolean)
    .map(originOf);

function normalizeOrigins(value: unknown): unknown {
  const list: unknown = Array.isArray(value) ? value.join(',') : value;
  return typeof list === 'string' ? parseOrigins(list).join(',') : list;
}

/** `api`: access control. */
export const api = section({
  auth: choice('none', AUTH_MODES, {
    description: "Which requests need a bearer token. `all` also disables nginx's cache.",
  }),
  tokensFile: text('', {
    description: 'Path of the token file: on each line a client name and its tokens.',
    platform: 'local',
  }),
  tokensSecret: text('', {
    description: 'A Secret with the token file under the key `tokens`.',
    pattern: '^([a-z0-9][a-z0-9.-]*)?$',
    expected: 'the name of a Secret',
    platform: 'kubernetes',
  }),
  rateLimit: section({
    perSecond: integer(0, [0, 1_000_000], {
      description:
        'Requests per second that each nginx accepts from one client; 0 disables the limit.',
    }),
    burst: integer(50, [1, 1_000_000], {
      description: 'Requests by which a client may briefly exceed that rate.',
    }),
  }),
  corsOrigins: text('', {
    description:
      'Origins whose scripts may call the API, such as `https://app.example.com`, separated by commas; `*` for all.',
    normalize: normalizeOrigins,
  }),
});

/** The settings that this section's functions read. */
interface Settings {
  readonly api: Static<typeof api>;
  readonly databaseOnly: boolean;
  readonly edge: {
    readonly service: string;
    readonly tls: { readonly secret: string };
    readonly virtualIp: { readonly enabled: boolean };
  };
}

export function* apiViolations(settings: Settings, platform: Platform): Generator<Violation> {
  const { api: given, databaseOnly, edge } = settings;
  const name = platform === 'local' ? 'tokensFile' : 'tokensSecret';
  if (given.auth !== 'none' && given[name] === '')
    yield ['api.auth', `"${given.auth}" needs tokens: set api.${name}`];
  if (given.auth === 'none' && given[name] !== '')
    yield [`api.${name}`, 'the API would stay open: set api.auth to writes or all, or unset this'];
  const isPublished = platform === 'kubernetes' && !databaseOnly && edge.service === 'LoadBalancer';
  if (given.auth === 'none' && isPublished)
    yield [
      'edge.service',
      'anyone who reaches the load balancer could read and delete every row: set api.auth (see docs/guides/publish-api.md#require-tokens), or use ClusterIP',
    ];
}

/** Whether the API needs no token although the nodes publish it, which suits only kind's nodes. */
export const isOpenToNodes = ({ api: { auth }, edge }: Settings): boolean =>
  auth === 'none' && (edge.service === 'NodePort' || edge.virtualIp.enabled);

/** Returns the warnings that `holdfast synth` prints for an insecurely exposed API. */
export const exposureWarnings = ({ edge }: Settings): readonly string[] =>
  edge.service === 'LoadBalancer' && edge.tls.secret === ''
    ? [
        'edge.service is LoadBalancer without HTTPS: tokens travel in plaintext unless the load balancer terminates TLS. Set edge.tls.secret: see docs/guides/publish-api.md#https.',
      ]
    : [];
