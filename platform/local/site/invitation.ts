import { Type, type Static } from '@sinclair/typebox';
import { Value } from '@sinclair/typebox/value';
import { readTextFile } from '../../../common/config/text-file.ts';
import { Problem } from '../../../common/errors/problem.ts';

const SiteAddress = Type.Object({ id: Type.String(), host: Type.String(), port: Type.Integer() });

const INVITATION = Type.Object({
  format: Type.Literal('holdfast-site-1'),
  source: SiteAddress,
  standby: SiteAddress,
  /** The source's `secrets.json`, without the password of its backups. */
  secrets: Type.Record(Type.String(), Type.String()),
  /** The CA certificate, and the gateway's certificate with its key (PEM). */
  ca: Type.String(),
  certificate: Type.String(),
});

/** The private file from which a standby site is created. */
export type Invitation = Static<typeof INVITATION>;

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
