import { Type, type Static } from '@sinclair/typebox';
import { Value } from '@sinclair/typebox/value';
import { readTextFile } from '../../common/config/text-file.ts';
import { Problem } from '../../common/errors/problem.ts';
import type { Endpoint } from '../../common/mysql/members.ts';
import type { Site } from '../../common/mysql/sites.ts';

const SiteAddress = Type.Object({ id: Type.String(), host: Type.String(), port: Type.Integer() });

const SECRETS = Type.Object({
  /** The passwords of holdfast's own accounts, without that of the backups. */
  passwords: Type.Record(Type.String(), Type.String()),
  /** The CA certificate (PEM). */
  ca: Type.String(),
  /** On Kubernetes the CA's key, and locally the gateway's certificate with its key (PEM). */
  key: Type.String(),
  /** The stored logins of applications. */
  logins: Type.Array(
    Type.Object({
      key: Type.Optional(Type.String()),
      database: Type.String(),
      user: Type.String(),
      password: Type.String(),
    }),
  ),
});

const INVITATION = Type.Object({
  format: Type.Literal('holdfast-site-1'),
  platform: Type.String(),
  source: SiteAddress,
  standby: SiteAddress,
  secrets: SECRETS,
});

/** What both sites must share. */
export type SharedSecrets = Static<typeof SECRETS>;
/** The private file from which a standby site is created. */
export type Invitation = Static<typeof INVITATION>;

/** What `site invite` and `site join` need from a platform. */
export interface SiteAdapter {
  readonly platform: 'local' | 'kubernetes';
  /** @throws Problem if the installation cannot have a standby */
  readonly readSource: () => Promise<{
    readonly gateway: Endpoint;
    readonly secrets: SharedSecrets;
  }>;
  /** @throws Problem unless a standby can be created here, for this address of its gateway */
  readonly checkPlace: (address: Endpoint) => Promise<void>;
  /** Prepares the place, so that an installation in it starts as a standby. */
  readonly prepare: (site: Site, secrets: SharedSecrets, mysqlVersion: string) => Promise<void>;
}

export const refusal = (text: string): Problem =>
  new Problem(`${text} Nothing was changed.`, { code: 'OPERATION_REFUSED' });

/** @throws Problem that names the cause, but quotes nothing from the file */
export function readInvitation(path: string): Invitation {
  let cause = 'it is not a file from holdfast site invite, or is incomplete';
  try {
    const parsed: unknown = JSON.parse(readTextFile(path));
    if (Value.Check(INVITATION, parsed)) return parsed;
  } catch (error) {
    if (!(error instanceof SyntaxError)) cause = (error as Error).message;
  }
  throw new Problem(`Cannot read ${path}: ${cause}.`, { code: 'INVALID_ARGUMENT' });
}
