import { LOOPBACK } from '../../common/names.ts';
import { membersFrom } from '../stack/layout.ts';

/** The part of the supervisor's status that determines the address. */
interface Status {
  readonly basePort: number;
  readonly operator: { readonly primary: string | null } | null;
  readonly gateway?: { readonly host: string; readonly port: number };
}

/** Where an application connects. */
export interface Address {
  readonly host: string;
  readonly port: number;
  readonly followsFailovers: boolean;
}

/** The gateway if it runs, or else the current primary; undefined while there is neither. */
export function addressOf({ basePort, operator, gateway }: Status): Address | undefined {
  if (gateway !== undefined) {
    const host = ['0.0.0.0', '::'].includes(gateway.host) ? LOOPBACK : gateway.host;
    return { host, port: gateway.port, followsFailovers: true };
  }
  const primary = membersFrom(basePort).find(({ name }) => name === operator?.primary);
  return primary && { host: primary.host, port: primary.port, followsFailovers: false };
}

/** A connection URL. The user name and the password must not need percent-encoding. */
export function urlOf(
  { host, port }: Address,
  user: string,
  password: string | null,
  database: string | null,
): string {
  const login = password === null ? user : `${user}:${password}`;
  const server = `${host.includes(':') ? `[${host}]` : host}:${port}`;
  return `mysql://${login}@${server}/${encodeURIComponent(database ?? '')}`;
}
